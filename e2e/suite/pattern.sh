#!/bin/sh
# Usage: pattern.sh LIST
#
# Prints the value for -test.run or -test.skip that matches the tests of a list, such as mainpaths.txt.
sed 's/#.*//' "$1" | awk 'NF { gsub("/", "$/^", $2); printf "%s^%s$", separator, $2; separator = "|" }'
