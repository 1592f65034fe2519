#!/bin/sh
# sysext.sh [URL]: builds images for systemd-sysext from the release in dist (or $DIST),
# in its directory extensions: elastic-etcd, and etcd with etcdctl and etcdutl. With a URL
# and $GPG_KEY, hosts can update them by systemd-sysupdate from a web server that serves
# the directory at URL.
#
# etcd is built from the sources that e2e/etcds/3.6 pins. With $ETCD, a directory, its
# programs are used instead, for the one architecture in $ARCHES (amd64 or arm64).
#
# The same programs and $SOURCE_DATE_EPOCH always give the same images. $LEVEL is that of
# the compression, 1 to 9. Needs mksquashfs (squashfs-tools).
set -eu
umask 022
url=${1:-}
[ -z "$url" ] || : "${GPG_KEY:?is missing: the key of gpg that signs the checksums, such as packages@example.org}"
cd "$(dirname "$0")/.."
dist=${DIST:-dist}
out=$dist/extensions
. packaging/go.sh
. packaging/commit.sh
. packaging/address.sh
etcd_version=$(awk '$2 == "go.etcd.io/etcd/server/v3" { print $3 }' e2e/etcds/3.6/go.mod)
# As with the packages, a build with a newer Go must count as an update.
[ -n "${ETCD:-}" ] || etcd_version=$etcd_version.$(go -C e2e/etcds/3.6 env GOVERSION | grep -o 'go[0-9][0-9.]*')
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# Once the directory has been built for a URL, hosts may be reinstalled from its images, whose checksums they verify.
[ -e "$out/flatcar-sysext.bu" ] || rm -rf "$out"
mkdir -p "$out"

add_image() { # file
    earlier=$out/${1##*/}
    echo "${1##*/}" >>"$work/images"
    [ -e "$earlier" ] || { mv "$1" "$earlier"; return; }
    case ${ETCD:-pinned}/${1##*/} in pinned/etcd-*) return ;; esac # its name has the versions of etcd and Go
    cmp -s "$1" "$earlier" || {
        echo "$earlier comes from other sources, and hosts may need it for a reinstallation" >&2
        echo "what to do: give this build another VERSION, or if no host uses that file, run: rm '$earlier'" >&2
        exit 1
    }
}

# The name of the image must be that of its release file, without the version.
pack() { # name version arch: packs the directory $work/name
    case $3 in amd64) machine=x86-64 ;; *) machine=$3 ;; esac # as systemd names it
    cp -r "packaging/sysext/$1/." "$work/$1"
    for unit in "$work/$1"/usr/lib/systemd/system/*; do
        [ -d "$unit" ] || add_project_url -i "$unit"
    done
    mkdir "$work/$1/usr/lib/extension-release.d"
    printf 'ID=_any\nARCHITECTURE=%s\nEXTENSION_RELOAD_MANAGER=1\n' "$machine" >"$work/$1/usr/lib/extension-release.d/extension-release.$1"
    chmod -R u+rwX,go=rX "$work/$1"
    find "$work/$1" -exec touch -h -d "@$epoch" {} +
    SOURCE_DATE_EPOCH=$epoch mksquashfs "$work/$1" "$work/$1-$2-$machine.raw" \
        -noappend -all-root -no-xattrs -quiet -no-progress -Xcompression-level "${LEVEL:-9}"
    add_image "$work/$1-$2-$machine.raw"
    rm -r "${work:?}/$1"
}

add_licenses() { # name [minor version of etcd]
    install -D -m 0644 -t "$work/$1/usr/share/licenses/$1" LICENSE # etcd has the same one
    packaging/licenses.sh ${2:-} >"$work/$1/usr/share/licenses/$1/THIRD-PARTY-LICENSES"
}

for arch in ${ARCHES:-amd64 arm64}; do
    install -D -m 0755 "$dist/elastic-etcd-$version-linux-$arch" "$work/elastic-etcd/usr/bin/elastic-etcd"
    install -D -m 0644 -t "$work/elastic-etcd/usr/lib/systemd/system" contrib/systemd/usr/lib/systemd/system/elastic-etcd*
    install -D -m 0644 -t "$work/elastic-etcd/usr/lib/systemd/system/libpod-.scope.d" contrib/systemd/usr/lib/systemd/system/libpod-.scope.d/*
    add_licenses elastic-etcd
    pack elastic-etcd "$version" "$arch"

    programs=${ETCD:-$work/$arch}
    [ -n "${ETCD:-}" ] || packaging/etcd-build.sh 3.6 "$arch" "$programs"
    install -D -m 0755 -t "$work/etcd/usr/bin" "$programs"/etcd*
    add_licenses etcd 3.6
    pack etcd "$etcd_version" "$arch"
done
rm -f "$out/SHA256SUMS.gpg"
LC_ALL=C sort "$work/images" | (cd "$out" && xargs sha256sum >SHA256SUMS)

if [ -n "$url" ]; then
    gpg --batch --yes --local-user "$GPG_KEY" --output "$out/SHA256SUMS.gpg" --detach-sign "$out/SHA256SUMS"
    gpg --batch --yes --output "$out/import-pubring.gpg" --export "$GPG_KEY"
    for file in contrib/sysupdate/*.transfer; do
        sed "s|@EXTENSIONS_URL@|${url%/}|" "$file" >"$out/${file##*/}"
    done
    sum() { # file
        sha256sum "$out/$1" | cut -d ' ' -f 1
    }
    sed -e "s|@EXTENSIONS_URL@|${url%/}|" -e "s|@VERSION@|$version|" -e "s|@ETCD_VERSION@|$etcd_version|" \
        -e "s|@SHA256_ELASTIC_ETCD@|$(sum "elastic-etcd-$version-x86-64.raw")|" -e "s|@SHA256_ETCD@|$(sum "etcd-$etcd_version-x86-64.raw")|" \
        -e "s|@SHA256_ELASTIC_ETCD_TRANSFER@|$(sum elastic-etcd.transfer)|" -e "s|@SHA256_ETCD_TRANSFER@|$(sum etcd.transfer)|" \
        -e "s|@SHA256_KEY@|$(sum import-pubring.gpg)|" contrib/ignition/flatcar-sysext.bu >"$out/flatcar-sysext.bu"
fi
