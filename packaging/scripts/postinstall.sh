#!/bin/sh
# Runs after an installation or an upgrade, for deb and rpm. In a chroot or an image,
# systemd does not run.
set -e
if [ -d /run/systemd/system ]; then
    systemctl daemon-reload
    systemctl try-restart elastic-etcd-discovery.service elastic-etcd-fleetlock.service || : # they may be masked
    # A reload does not start what an active timer wants.
    if systemctl --quiet is-active elastic-etcd-maintain.timer; then
        systemctl --no-block start elastic-etcd-wake.service 2>/dev/null || : # it may be masked
    fi
fi
