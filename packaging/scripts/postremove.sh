#!/bin/sh
# Runs after a removal. Without the generator, the reload removes its drop-in. A refused
# start left another, which would keep Restart= from working until the next boot, and a
# script's hook has left its backstop.
set -e
case $1 in
remove | 0)
    if [ -d /run/systemd/system ]; then
        rm -f /run/systemd/system/*.service.d/zz-elastic-etcd-refused.conf \
            /run/systemd/system/*.service.d/~99-elastic-etcd-backstop.conf
        systemctl daemon-reload
    fi
    ;;
purge) # deb only
    # Only the history and the decrypted keys for the bucket go. etcd may still run with the certificates,
    # and like its data, they, the secret and the copy of the cluster's settings are the operator's to delete.
    if [ -d /var/lib/elastic-etcd ]; then
        rm -rf /var/lib/elastic-etcd/history /var/lib/elastic-etcd/*.new /var/lib/elastic-etcd/*.wal \
            /var/lib/elastic-etcd/*.settings-*
        rmdir /var/lib/elastic-etcd 2>/dev/null || echo "elastic-etcd: /var/lib/elastic-etcd stays, because etcd may use its certificates" >&2
    fi
    if [ -e /etc/elastic-etcd/secret ]; then
        echo "elastic-etcd: the secret of the cluster stays, and etcd does not need it. Unless it is the last copy, run: rm /etc/elastic-etcd/secret" >&2
    fi
    ;;
esac
