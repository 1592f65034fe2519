#!/bin/sh
# examples.sh [DIRECTORY]: builds what the hosts of the examples download in DIRECTORY (default: dist), which are the
# binaries and the configurations for Ignition, and lists them in SHA256SUMS. It writes the examples to the directory
# contrib there, and deletes no file that hosts download.
# $RELEASE_URL or $PROJECT_URL says where the files will be served. $DISCOVERY_URL is filled in if it is set.
set -eu
out=${1:-dist}
mkdir -p "$out"
out=$(cd "$out" && pwd)
cd "$(dirname "$0")/.."
. packaging/go.sh
. packaging/common.sh

build_downloads
install_downloads

# A signature of an earlier build stays only if it still fits.
earlier_sums=$(cat "$out/SHA256SUMS" 2>/dev/null) || true
packaging/sums.sh "$version" "$out"
[ -n "${MINISIGN_KEY:-}" ] || [ "$earlier_sums" = "$(cat "$out/SHA256SUMS")" ] || rm -f "$out/SHA256SUMS.minisig"

mkdir -p "$out/contrib/cloud-config" "$out/contrib/ignition"
for file in cloud-config/coreos-etcd2.yaml cloud-config/cloud-init.yaml cloud-config/service-and-rclone.yaml \
    cloud-config/cloud-init-fixed.yaml cloud-config/flatcar-fixed.yaml \
    ignition/flatcar.bu ignition/flatcar-merge.bu ignition/flatcar-fixed.bu \
    ignition/fcos.bu ignition/fcos-merge.bu ignition/fcos-fixed.bu; do
    packaging/fill.sh "$version" "$out/SHA256SUMS" "${DISCOVERY_URL:-}" <"contrib/$file" >"$out/contrib/$file"
done
