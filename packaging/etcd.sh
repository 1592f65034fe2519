#!/bin/sh
# etcd.sh DIRECTORY NFPM: builds a deb and an rpm elastic-etcd-etcd-MINOR in DIRECTORY, with the
# program NFPM. Both are absolute paths. $MINORS names the minor versions of etcd, if not all, and
# may be empty. $ETCD_PACK or else $PACK names the architectures, if not both.
# "etcd.sh --check" only checks $MINORS, so that a typo is reported before minutes of compiling.
# "etcd.sh --list" prints the minor versions.
#
# The same etcd and Go always give the same bytes, in whichever release of elastic-etcd: a package
# manager takes a name and a version for one file.
set -eu
umask 022
all='3.5 3.6 3.7'
minors=${MINORS-$all}
for minor in $minors; do
    case " $all " in
    *" $minor "*) ;;
    *) echo "etcd.sh: MINORS has $minor, but there are packages only of etcd $all" >&2 && exit 1 ;;
    esac
done
case $1 in
--check) exit 0 ;;
--list) echo "$minors" && exit 0 ;;
esac
out=$1 nfpm=$2
cd "$(dirname "$0")/.."
. packaging/go.sh
. packaging/metadata.sh
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

server() { # minor template: describes the module of the server
    GOWORK=off GOFLAGS=-mod=readonly go -C "e2e/etcds/$1" list -m -f "$2" go.etcd.io/etcd/server/v3
}

pack() { # minor arch
    rm -rf "$work/etcd"
    packaging/etcd-build.sh "$1" "$2" "$work/etcd"
    install -m 0644 "$(server "$1" '{{.Dir}}')/LICENSE" "$work/etcd"
    packaging/licenses.sh "$1" >"$work/etcd/THIRD-PARTY-LICENSES"
    version=$(server "$1" '{{.Version}}')
    epoch=$(server "$1" '{{.Time.Unix}}')
    go=$(go version "$work/etcd/etcd" | sed 's/.*: [a-z ]*go\([0-9.]*\).*/\1/')
    for file in etcd/nfpm.yaml etcd/preremove.sh etcd/needrestart.conf; do
        sed "s/@MINOR@/$1/g; s/@VERSION@/${version#v}/g; s/@GO@/$go/g; s/@ARCH@/$2/g" "packaging/$file" >"$work/${file##*/}"
    done

    full=${version#v}-$(sed -n 's/^release: "\(.*\)"/\1/p' "$work/nfpm.yaml")
    news="Build etcd $version, unchanged, with Go $go."
    mkdir "$work/etcd/doc"
    copyright etcd "/usr/lib/elastic-etcd/etcd/$1" >"$work/etcd/doc/copyright"
    deb_changelog "elastic-etcd-etcd-$1" "$full" "$news" >"$work/etcd/doc/changelog.Debian.gz"
    rpm_changelog "$full" "$news" >"$work/changelog.yaml"

    for format in deb rpm; do
        [ $format = deb ] || echo 'changelog: changelog.yaml' >>"$work/nfpm.yaml"
        (cd "$work" && SOURCE_DATE_EPOCH=$epoch "$nfpm" package --config nfpm.yaml --packager $format --target "$out" >nfpm.log 2>&1) ||
            { cat "$work/nfpm.log" >&2; exit 1; }
    done
}

for minor in $minors; do
    for arch in ${ETCD_PACK:-${PACK:-amd64 arm64}}; do pack "$minor" "$arch"; done
done
