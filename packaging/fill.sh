#!/bin/sh
# fill.sh VERSION SHA256SUMS [DISCOVERY_URL] <FILE: fills in the version and the
# checksums of a release, and the discovery URL if given. It replaces @RELEASE_URL@ only if
# $RELEASE_URL or $PROJECT_URL says where the release is: see address.sh.
#
# In a Butane file, it replaces the line "# @UNITS@ DIRECTORY NAME..." by the files of the units
# elastic-etcd-NAME.* of the package, for a binary in DIRECTORY.
set -eu
version=$1 sums=$2 url=${3:-@DISCOVERY_URL@}
. "$(dirname "$0")/address.sh"
release=$(release_url "$version")

sum() { # of a file of the release; fails without one, because every example must verify its downloads
    awk -v f="elastic-etcd-$version-$1" '$2 == f { print $1; n++ } END { exit n != 1 }' "$sums" ||
        { echo "fill.sh: $sums has no elastic-etcd-$version-$1" >&2; exit 1; }
}
# \, & and the delimiter are special in the replacement of sed.
escaped() { printf '%s' "$1" | sed 's/[\\&|]/\\&/g'; }

# Each unit takes one line, without its comments: AWS allows 16 KB of user data, and
# tls-and-auth.bu removes the unit for the secret with grep.
units() { # indentation directory name...
    indentation=$1 directory=$2
    shift 2
    for name; do
        for file in "$(dirname "$0")/../contrib/systemd/usr/lib/systemd/system/elastic-etcd-$name".*; do
            text=$(add_project_url "$file" | sed -e '/^#/d; /^$/d; s/[\\"]/\\&/g; s/$/\\n/' -e "s|/usr/bin/elastic-etcd|$directory/elastic-etcd|g")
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
script="s|@RELEASE_URL@|$(escaped "${release:-@RELEASE_URL@}")|g; s|@VERSION@|$version|g; s|@DISCOVERY_URL@|$(escaped "$url")|g"
for file in linux-amd64 linux-arm64 flatcar-amd64.ign fcos-amd64.ign group.ign; do
    placeholder=@SHA256_$(printf %s "${file%.ign}" | tr a-z- A-Z_)@
    case $filled in *"$placeholder"*) script="$script; s|$placeholder|$(sum $file)|g" ;; esac
done
printf '%s\n' "$filled" | sed "$script"
