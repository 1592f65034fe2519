#!/bin/sh
# Usage: [TAGS=long] run.sh 'SUITE...' [flags of a test binary, such as -test.run=REGEXP]
#
# Runs suites, whose tests all wait in one queue (see harness/slots), and prints
# what "go test -json" would. Unlike go test, it links all suites before it starts the first one,
# because the linker would take the processors away from the clusters.
set -eu
cd "$(dirname "$0")"
suites=$(echo "$1" | tr ' ' '\n' | sort -u)
shift

binaries=$(mktemp -d)
trap 'rm -rf "$binaries"' EXIT
trap 'exit 1' INT TERM
# shellcheck disable=SC2046 # one argument for each suite
go test -c -vet=off -ldflags='-s -w' -tags="grpcnotrace,${TAGS:-}" -o "$binaries/" $(echo "$suites" | sed 's,^,./,')
test2json=$(go tool -n test2json)
export binaries test2json

# With one thread and fewer collections, an etcd needs a fifth less processor time. -test.cpu exempts the tests themselves.
export GOMAXPROCS="${GOMAXPROCS-1}" GOGC="${GOGC-400}"

# -test.parallel lets every test enter the queue at the start.
# shellcheck disable=SC2016 # the inner shell expands them, and its $0 is the suite
echo "$suites" | xargs -P 0 -I {} sh -c '
    cd "$0" && exec "$test2json" -t -p "github.com/sttts/elastic-etcd/e2e/suite/$0" "$binaries/${0##*/}.test" "$@"
' {} -test.v=test2json -test.paniconexit0 -test.cpu="$(nproc)" -test.parallel=1000 "$@"
