#!/bin/sh
# Runs the unit tests, and then the end-to-end tests of mainpaths.txt. They do not overlap,
# because compilers would take the processors away from the clusters.
set -u
cd "$(dirname "$0")" || exit

status=0
go -C ../.. test -json -vet=off ./... || status=1
./listed.sh linked mainpaths.txt || status=1
exit $status
