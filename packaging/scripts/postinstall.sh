#!/bin/sh
# Runs after an installation or an upgrade, for deb and rpm. In a chroot or an image,
# systemd does not run.
set -e

# On a host that had only the binary, setup or adopt has written units and the generator's link to /etc, where they
# would override those of this package. The first line of a unit has the checksum of the rest, so an edited one is kept.
etc=/etc/systemd/system
for copy in "$etc"/elastic-etcd* "$etc"/libpod-.scope.d/*elastic-etcd*; do
    name=${copy#"$etc"/}
    packaged=/usr/lib/systemd/system/$name
    [ -f "$copy" ] && [ ! -L "$copy" ] && [ -f "$packaged" ] || continue
    checksum=$(sed -n '1s/^# elastic-etcd updates and removes this file.* sha256://p' "$copy")
    [ -n "$checksum" ] || continue
    if [ "$(tail -n +2 "$copy" | sha256sum)" != "$checksum  -" ]; then
        echo "elastic-etcd: $copy was edited, and overrides $packaged: move your changes to a drop-in, and delete it" >&2
        continue
    fi
    for link in "$etc"/*.wants/"$name"; do
        if [ "$(readlink "$link")" = "$copy" ]; then
            ln -sfn "$packaged" "$link"
        fi
    done
    rm "$copy"
done
generator=/etc/systemd/system-generators/elastic-etcd-generator
if [ -L $generator ] && grep -qsE "^# .*(created|made) the link $generator" /etc/elastic-etcd/elastic-etcd.conf; then
    rm $generator
fi

if [ -d /run/systemd/system ]; then
    systemctl daemon-reload
    systemctl try-restart elastic-etcd-discovery.service elastic-etcd-fleetlock.service || : # they may be masked
    # A reload does not start what an active timer wants.
    if systemctl --quiet is-active elastic-etcd-maintain.timer; then
        systemctl --no-block start elastic-etcd-wake.service 2>/dev/null || : # it may be masked
    fi
fi
