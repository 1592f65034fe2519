#!/bin/bash
# Builds a small Debian root with systemd and D-Bus, for machines of another
# systemd version than this one's: mkroot.sh SUITE DIR. It needs root,
# mmdebstrap, debian-archive-keyring and Debian's mirror; a root that is there already is left alone.
set -euo pipefail
suite=$1 dir=$2
new=$dir.new.$$
trap 'rm -rf --one-file-system "$new"' EXIT

[ ! -e "$dir/etc/debian_version" ] || exit 0
mkdir -p "$(dirname "$dir")"
more=()
# Tests run systemd-sysupdate, podman, openssl and both kinds of sudo, and install Debian's etcd on a running machine.
if [ "$suite" = trixie ]; then
    more=(--include=systemd-container,gpg,curl,podman,openssl,sudo,sudo-rs
        --customize-hook='chroot "$1" apt-get clean'
        --customize-hook='chroot "$1" apt-get install -qq --no-install-recommends --download-only etcd-server >/dev/null'
        --customize-hook='mkdir "$1/var/cache/packages" && mv "$1"/var/cache/apt/archives/*.deb "$1/var/cache/packages"')
fi
keyrings=(/usr/share/keyrings/debian-archive-keyring.gpg)
# A keyring of this machine may be too old for a newer suite: the one of an
# older root's successor is taken where it is there.
for other in "$(dirname "$dir")"/*/usr/share/keyrings/debian-archive-keyring.gpg; do
    [ -e "$other" ] && keyrings+=("$other")
done
# A named mirror keeps mmdebstrap from adding the security suite, which loses files once a release has ended. Later,
# the whole release moves to Debian's archive. If apt does not use Debian's own mirror, set DEBIAN_ARCHIVE to that.
release=$(. /etc/os-release && echo "$VERSION_CODENAME")
usual=$(apt-get indextargets --no-release-info --format '$(REPO_URI)' "Release: $release" 'Component: main' | sed -n 1p)
for mirror in "$usual" "${DEBIAN_ARCHIVE:-${usual/\/deb./\/archive.}}"; do
    for keyring in "${keyrings[@]}"; do
        if mmdebstrap --quiet --mode=root --variant=minbase --keyring="$keyring" \
            --aptopt='Acquire::Check-Valid-Until "false"' \
            --include=systemd,systemd-sysv,dbus,debian-archive-keyring ${more[@]+"${more[@]}"} \
            "$suite" "$new" "$mirror"; then
            mv "$new" "$dir"
            exit 0
        fi
        rm -rf --one-file-system "$new"
    done
done
echo "mkroot: cannot build $suite" >&2
exit 1
