#!/bin/sh
# Runs the unit tests, and then the end-to-end tests of mainpaths.txt. They do not overlap,
# because compilers would take the processors away from the clusters.
set -u
cd "$(dirname "$0")" || exit

status=0
# Many unit tests mostly wait, and the linker of each package spends much of its time on collections.
GOGC=400 go -C ../.. test -p $((2 * $(nproc))) -json -vet=off ./... || status=1
./listed.sh linked mainpaths.txt || status=1
exit $status
