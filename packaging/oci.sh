#!/bin/sh
# oci.sh: builds container images from the binaries in dist (or $DIST), one archive of the
# OCI for each architecture in $ARCHES (default: amd64 arm64). podman, docker, skopeo and
# containerd read them. It needs no daemon and no registry.
#
# The same program, version and $SOURCE_DATE_EPOCH always give the same bytes.
set -eu
umask 022
cd "$(dirname "$0")/.."
dist=$(cd "${DIST:-dist}" && pwd)
. packaging/commit.sh
. packaging/address.sh
created=$(date -u -d "@$epoch" +%Y-%m-%dT%H:%M:%SZ)
source_label=${project_url:+\"org.opencontainers.image.source\":\"$project_url\",}
user=65532 # as "nonroot" in other images without a distribution
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

archive() { # owner OPTION... PATH: of one owner, the same bytes always
    owner=$1
    shift
    tar --sort=name --format=ustar --owner="$owner" --group="$owner" --numeric-owner --mtime="@$epoch" "$@"
}

blob() { # media type, and the rest of the descriptor: stores standard input, prints its descriptor
    cat >"$work/blob"
    sum=$(sha256sum "$work/blob" | cut -d ' ' -f 1)
    printf '{"mediaType":"application/vnd.oci.image.%s","digest":"sha256:%s","size":%d%s}' \
        "$1" "$sum" "$(wc -c <"$work/blob")" "${2:-}"
    mv "$work/blob" "$work/image/blobs/sha256/$sum"
}

config() { # arch, checksum of the layer
    cat <<EOF
{"created":"$created","architecture":"$1","os":"linux","config":{"User":"$user:$user","ExposedPorts":{"8087/tcp":{}},"Env":["PATH=/usr/bin","ELASTIC_ETCD_DISCOVERY_LISTEN=:8087","ELASTIC_ETCD_DISCOVERY_DATA=/data/discovery.db","ELASTIC_ETCD_LANDLOCK=yes"],"Entrypoint":["/usr/bin/elastic-etcd"],"Cmd":["--help"],"Volumes":{"/data":{}},"WorkingDir":"/","Labels":{"org.opencontainers.image.title":"elastic-etcd","org.opencontainers.image.description":"lets etcd hosts come and go","org.opencontainers.image.version":"$version","org.opencontainers.image.created":"$created",$source_label"org.opencontainers.image.licenses":"Apache-2.0"}},"rootfs":{"type":"layers","diff_ids":["sha256:$2"]},"history":[{"created":"$created","created_by":"packaging/oci.sh"}]}
EOF
}

build() { # arch
    rm -rf "$work/root" "$work/image"
    mkdir -p "$work/root/data" "$work/image/blobs/sha256"
    install -D -m 0755 "$dist/elastic-etcd-$version-linux-$1" "$work/root/usr/bin/elastic-etcd"
    install -D -m 0644 -t "$work/root/usr/share/doc/elastic-etcd" LICENSE "$work/THIRD-PARTY-LICENSES"
    archive 0 -C "$work/root" -cf "$work/layer" usr
    archive $user -C "$work/root" -rf "$work/layer" data
    layer=$(gzip -n <"$work/layer" | blob layer.v1.tar+gzip)
    config=$(config "$1" "$(sha256sum "$work/layer" | cut -d ' ' -f 1)" | blob config.v1+json)
    manifest=$(printf '{"schemaVersion":2,"mediaType":"application/vnd.oci.image.manifest.v1+json","config":%s,"layers":[%s]}' "$config" "$layer" |
        blob manifest.v1+json ",\"platform\":{\"architecture\":\"$1\",\"os\":\"linux\"},\"annotations\":{\"org.opencontainers.image.ref.name\":\"localhost/elastic-etcd:latest\"}")
    printf '{"schemaVersion":2,"mediaType":"application/vnd.oci.image.index.v1+json","manifests":[%s]}' "$manifest" >"$work/image/index.json"
    printf '{"imageLayoutVersion":"1.0.0"}' >"$work/image/oci-layout"
    archive 0 -C "$work/image" -cf "$dist/elastic-etcd-$version-oci-$1.tar" oci-layout index.json blobs
}
packaging/licenses.sh >"$work/THIRD-PARTY-LICENSES"
for arch in ${ARCHES:-amd64 arm64}; do build "$arch"; done
