#!/bin/bash
# Usage: all.sh TIMEOUT [SUITE...]
#        all.sh --list
#
# Runs each test once, and prints what "go test -json" would. A SUITE is a directory below this one, or "units" for all
# tests outside of it. The tests of weekly.txt and the race detector run only with ELASTIC_ETCD_ALL_VERSIONS=1.
set -u
cd "$(dirname "$0")" || exit

list() { echo units && find . -name '*_test.go' -printf '%h\n' | cut -c3- | sort -u; }
[ "$1" != --list ] || { list && exit; }
timeout=$1
shift

chosen=$(if [ $# -gt 0 ]; then printf '%s\n' "$@"; else list; fi)
if unknown=$(grep -vxF "$(list)" <<<"$chosen"); then
    echo "there is no suite $unknown. The suites are: $(list | xargs)" >&2
    exit 2
fi

has() { grep -qx "$1" <<<"$chosen"; }
is_weekly() { [ "${ELASTIC_ETCD_ALL_VERSIONS:-}" = 1 ]; }

run_suites() {
    local left_out=
    is_weekly || left_out=$(./pattern.sh weekly.txt)
    TAGS=long ./run.sh "$1" -test.timeout="$timeout" -test.skip="$left_out" || status=1
}

status=0
if has units; then
    ELASTIC_ETCD_ENUMERATE=usual go -C ../.. test -json -vet=off ./... || status=1
    # The tests of the harness choose their versions themselves.
    ELASTIC_ETCD_ALL_VERSIONS='' go -C .. test -json -vet=off -count=1 ./cmd/... ./etcds/... ./harness/... || status=1
    if is_weekly; then make -s -C ../.. race || status=1; fi
fi

# Any other load would cause outages too, so this suite has the machine to itself. Its faults need etcd's usual runtime.
if has outages; then GOMAXPROCS='' GOGC='' run_suites outages; fi

if has units; then
    setsid ./background.sh "$timeout" &
    background=$!
    trap 'kill -- -$background; exit 1' INT TERM HUP
fi
if others=$(grep -vx -e units -e outages <<<"$chosen"); then run_suites "$others"; fi
if has units; then wait "$background" || status=1; fi
exit $status
