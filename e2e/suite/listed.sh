#!/bin/sh
# Usage: listed.sh SLOTS LIST
#
# Runs the end-to-end tests of a list in this directory, such as mainpaths.txt, with run.sh.
set -eu
cd "$(dirname "$0")"

list=$(sed 's/#.*//' "$2")
suites=$(echo "$list" | awk 'NF { print $1 }')
pattern=$(echo "$list" | awk 'NF { gsub("/", "$/^", $2); printf "%s^%s$", separator, $2; separator = "|" }')

ELASTIC_ETCD_VERSIONS=3.6 exec ./run.sh "$1" "$suites" -test.run="$pattern" -test.timeout=15m
