#!/bin/sh
# Usage: [TAGS=tour] run.sh SLOTS 'SUITE...' [flags of a test binary, such as -test.run=REGEXP]
#
# Runs suites, with at most SLOTS tests at a time across all of them (see harness/slots), and prints
# what "go test -json" would. Unlike go test, it links all suites before it starts the first one,
# because the linker would take the processors away from the clusters.
set -eu
cd "$(dirname "$0")"
export ELASTIC_ETCD_TEST_SLOTS="$1"
suites=$(echo "$2" | tr ' ' '\n' | sort -u)
shift 2

binaries=$(mktemp -d)
trap 'rm -rf "$binaries"' EXIT
trap 'exit 1' INT TERM
# shellcheck disable=SC2046 # one argument for each suite
go test -c -vet=off -ldflags='-s -w' -tags="grpcnotrace,${TAGS:-}" -o "$binaries/" $(echo "$suites" | sed 's,^,./,')
test2json=$(go tool -n test2json)
export binaries test2json

# Starts the suites on standard input together. -test.parallel lets every test wait for a slot from the start.
run() {
    # shellcheck disable=SC2016 # the inner shell expands them, and its $0 is the suite
    xargs -P 0 -I {} sh -c '
        cd "$0" && exec "$test2json" -t -p "github.com/sttts/elastic-etcd/e2e/suite/$0" "$binaries/${0##*/}.test" "$@"
    ' {} -test.v=test2json -test.paniconexit0 -test.parallel=1000 "$@"
}

# The load of other tests would cause outages too, so this suite runs alone.
status=0
echo "$suites" | grep -x outages | run "$@" || status=1
echo "$suites" | grep -vx outages | run "$@" || status=1
exit $status
