#!/bin/sh
# sums.sh VERSION DIRECTORY: writes SHA256SUMS of the files of a release in DIRECTORY. If
# $MINISIGN_KEY names a secret key, it signs them.
set -eu
version=$1 dir=$2
(
    cd "$dir"
    find . -maxdepth 1 -type f -name '*etcd*' -printf '%f\n' | while read -r file; do
        case $file in
        "elastic-etcd-$version"-linux-* | "elastic-etcd-$version"-flatcar-* | "elastic-etcd-$version"-fcos-*) ;;
        "elastic-etcd-$version-group.ign") ;;
        *.ign | *-linux-amd64 | *-linux-arm64) continue ;; # of another version, and kept for its hosts
        esac
        echo "$file"
    done | LC_ALL=C sort | xargs sha256sum >SHA256SUMS
)
[ -z "${MINISIGN_KEY:-}" ] || "$(dirname "$0")/sign.sh" "$version" "$dir"
