#!/bin/sh
# Usage: setsid background.sh TIMEOUT
#
# Runs the tests that only need processor time and have no time limits, with what the end-to-end tests leave of it.
set -u
cd "$(dirname "$0")/../.." || exit
timeout=$1

# With autogroups, only the priority of the whole session counts (see sched(7)).
echo 10 2>/dev/null >/proc/self/autogroup
renice -n 10 $$ >/dev/null

status=0
run() { # module argument...
    module=$1
    shift
    go -C "$module" test -json -vet=off -count=1 -timeout "$timeout" "$@" || status=1
}

run contrib/check ./...
run e2e/raftsim ./...
for minor in 35 37; do
    run e2e/raftsim -modfile=go.$minor.mod -tags=grpcnotrace,etcd$minor -run 'TestHistories|TestVerdicts' .
done
make -s branches RUNS=cases || status=1
exit $status
