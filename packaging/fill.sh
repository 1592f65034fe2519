#!/bin/sh
# fill.sh VERSION SHA256SUMS [DISCOVERY_URL] <FILE: fills in the version and the
# checksums of a release, and the discovery URL if given.
#
# In a Butane file, it replaces the line "# @UNITS@ DIRECTORY NAME..." by the files of the units
# elastic-etcd-NAME.* of the package, for a binary in DIRECTORY.
set -eu
version=$1 sums=$2 url=${3:-@DISCOVERY_URL@}
sum() { # of a binary; fails without one, because every example must verify its download
    awk -v f="elastic-etcd-$version-linux-$1" '$2 == f { print $1; n++ } END { exit n != 1 }' "$sums" ||
        { echo "fill.sh: $sums has no elastic-etcd-$version-linux-$1" >&2; exit 1; }
}
amd64=$(sum amd64)
arm64=$(sum arm64)
# \, & and the delimiter are special in the replacement of sed.
url=$(printf '%s' "$url" | sed 's/[\\&|]/\\&/g')

# Each unit takes one line, without its comments: AWS allows 16 KB of user data, and
# tls-and-auth.bu removes the unit for the secret with grep.
units() { # indentation directory name...
    indentation=$1 directory=$2
    shift 2
    for name; do
        for file in "$(dirname "$0")/../contrib/systemd/usr/lib/systemd/system/elastic-etcd-$name".*; do
            text=$(sed -e '/^#/d; /^$/d; s/[\\"]/\\&/g; s/$/\\n/' -e "s|/usr/bin/elastic-etcd|$directory/elastic-etcd|g" "$file")
            printf '%s- {path: "/etc/systemd/system/%s", mode: 0644, contents: {inline: "%s"}}\n' \
                "$indentation" "${file##*/}" "$(printf %s "$text" | tr -d '\n')"
        done
    done
}
filled=$(while IFS= read -r line || [ -n "$line" ]; do
    case $line in
    *'# @UNITS@ '*) units "${line%%#*}" ${line#*@UNITS@} ;;
    *) printf '%s\n' "$line" ;;
    esac
done)
printf '%s\n' "$filled" | sed -e "s|@VERSION@|$version|g" -e "s|@SHA256_LINUX_AMD64@|$amd64|g" \
    -e "s|@SHA256_LINUX_ARM64@|$arm64|g" -e "s|@DISCOVERY_URL@|$url|g"
