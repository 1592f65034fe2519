#!/bin/sh
# Usage: run.sh SLOTS [flags of go test]
#
# Runs all suites that start clusters, with at most SLOTS tests at a time across all of them
# (see harness/slots). These are the directories that have a main_test.go.
set -u
cd "$(dirname "$0")" || exit
export ELASTIC_ETCD_TEST_SLOTS="$1"
shift

# The load of other tests would cause outages too, so this suite runs alone.
alone=./outages
others=$(find . -name main_test.go -exec dirname {} + | grep -vxF "$alone" | sort)

# -p and -parallel are high enough to let every test wait for a slot from the start.
status=0
for suites in "$alone" "$others"; do
    # shellcheck disable=SC2086 # one argument for each suite
    go test -count=1 -p 64 -parallel 1000 "$@" $suites || status=1
done
exit $status
