#!/bin/sh
# ignition.sh VERSION DIRECTORY: adds the configurations for ignition.config.merge to a release whose
# binaries are in DIRECTORY. They have what is the same for all clusters. They download the binaries, so
# they need $RELEASE_URL or $PROJECT_URL: see address.sh.
set -eu
version=$1 out=$(cd "$2" && pwd)
cd "$(dirname "$0")/.."
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
go build -C contrib/check -o "$work/butane" github.com/coreos/butane/internal
(cd "$out" && sha256sum "elastic-etcd-$version-linux-amd64" "elastic-etcd-$version-linux-arm64") >"$work/sums"

translate() { # name file
    "$work/butane" --strict --output "$out/elastic-etcd-$version-$1.ign" "$2"
}

# A merged configuration overrides the user's, so it must not have the token and the secret.
for system in flatcar fcos; do
    for arch in amd64 arm64; do
        sed -e '/@DISCOVERY_URL@/d; /local: etcd.secret/d' -e "s/amd64/$arch/; s/AMD64/$(echo $arch | tr a-z A-Z)/" "contrib/ignition/$system.bu" |
            packaging/fill.sh "$version" "$work/sums" >"$work/part.bu"
        translate "$system-$arch" "$work/part.bu"
    done
done
translate group contrib/ignition/group.bu
