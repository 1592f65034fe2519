#!/bin/sh
# changelog.sh VERSION [FILE]: prints the section of a version in CHANGELOG.md, or in FILE. A version without a section
# gets the section "Unreleased". A release, such as v1.2.0, must get some text. Links lead to the files of the version
# at $PROJECT_URL, or else to the installed manual.
set -eu
version=$1 file=${2:-$(dirname "$0")/../CHANGELOG.md}
. "$(dirname "$0")/address.sh"
files=/usr/share/doc/elastic-etcd
[ -z "$project_url" ] || files=$project_url/blob/$version
title=$(awk -v version="$version" '/^## / && $2 == version { found = 1 } END { print found ? version : "Unreleased" }' "$file")
text=$(awk -v title="$title" '/^## / { on = $2 == title; next } on && (NF || text) { text = 1; print }' "$file")
if [ -z "$text" ] && printf '%s\n' "$version" | grep -qxE 'v[0-9]+\.[0-9]+\.[0-9]+'; then
    echo "changelog.sh: $file says nothing about $version: describe it below \"## $title\"" >&2
    exit 1
fi
printf '%s\n' "$text" | sed "s|](\([^):]*\))|]($files/\1)|g"
