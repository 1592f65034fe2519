#!/bin/sh
# Usage: listed.sh VERSION LIST
#
# Runs the end-to-end tests of a list in this directory, such as mainpaths.txt, with run.sh. A test that leaves the
# choice of etcd to etcds.Some gets VERSION.
set -eu
cd "$(dirname "$0")"

suites=$(awk '/^[a-z]/ { print $1 }' "$2")
ELASTIC_ETCD_VERSIONS=$1 exec ./run.sh "$suites" -test.run="$(./pattern.sh "$2")" -test.timeout=30m
