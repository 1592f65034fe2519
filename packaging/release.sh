#!/bin/sh
# release.sh [DIRECTORY]: builds a release in DIRECTORY (default: dist): a binary, a
# tar.gz, a deb, an rpm and a container image for linux on amd64 and arm64, an SBOM, the
# packages of etcd, the configurations for Ignition, and SHA256SUMS. If $MINISIGN_KEY names a secret
# key, it signs SHA256SUMS. The configurations for Ignition download the other files, so they are left out
# unless $RELEASE_URL or $PROJECT_URL says where those will be.
#
# The same sources, version and Go always give the same bytes. $PACK names the architectures to
# pack, if not both, and $MINORS the minor versions of etcd, if not all: see etcd.sh.
set -eu
out=${1:-dist}
mkdir -p "$out"
out=$(cd "$out" && pwd)
cd "$(dirname "$0")/.."
. packaging/go.sh
. packaging/common.sh
gomod=${CYCLONEDX_GOMOD:-github.com/CycloneDX/cyclonedx-gomod/cmd/cyclonedx-gomod@v1.10.0}
[ -z "${MINISIGN_KEY:-}" ] || MINISIGN_KEY=$(realpath -e "$MINISIGN_KEY")

build_downloads
remove_earlier_build
install_downloads
(cd "$work/downloads" && sha256sum -- *) >"$work/sums"
for arch in amd64 arm64; do
    build $arch "$work/generator-$arch" ./generator/command
done
run=$out/elastic-etcd-$version-linux-$(go env GOHOSTARCH) # makes the completions
downloads=$(release_url "$version")

# The modules in the binary, which are those of each architecture. Without the checksums
# of the tool: they depend on the machine.
go run "$gomod" bin -json -std -noserial -notimestamp -version "$version" \
    -output "$work/sbom" "$out/elastic-etcd-$version-linux-amd64" 2>"$work/sbom.log" ||
    { cat "$work/sbom.log" >&2; exit 1; }
sed '/^        "hashes": \[$/,/^        \],$/d' "$work/sbom" >"$out/elastic-etcd-$version.cdx.json"

# The examples of a release verify what they download from it.
for file in $(cd contrib && find . -type f ! -path './check/*' ! -name '*.go' | sort); do
    mkdir -p "$work/contrib/$(dirname "$file")"
    cp "contrib/$file" "$work/contrib/$file"
    case $file in *-merge.bu | *-fixed.bu) [ -n "$downloads" ] || continue ;; esac # it merges what was left out
    case $file in *.yaml | *.bu) packaging/fill.sh "$version" "$work/sums" <"contrib/$file" >"$work/contrib/$file" ;; esac
done

build_nfpm

pack() { # arch
    name=elastic-etcd-$version-linux-$1
    mkdir "$work/$name"
    cp "$out/$name" "$work/$name/elastic-etcd"
    cp -r "$work/contrib" "$work/$name"
    packaging/manual.sh "$work/$name"
    packaging/licenses.sh >"$work/$name/THIRD-PARTY-LICENSES"
    tar -C "$work" --sort=name --format=ustar --owner=0 --group=0 --numeric-owner --mode=u+rwX,go=rX --mtime="@$epoch" -cf - "$name" |
        gzip -n >"$out/$name.tar.gz"
    package "$1" "$out/$name" "$work/generator-$1" "$work/contrib"
}
jobs=
for arch in ${PACK:-amd64 arm64}; do
    pack "$arch" &
    jobs="$jobs $!"
done
for job in $jobs; do wait "$job"; done

echo "compiling etcd, which takes about two minutes for each minor version and architecture" >&2
packaging/etcd.sh "$out" "$work/nfpm"

DIST=$out VERSION=$version SOURCE_DATE_EPOCH=$epoch ARCHES=${PACK:-} packaging/oci.sh

rename_packages
packaging/sums.sh "$version" "$out"
