#!/bin/sh
# The unit of Debian's etcd-server. An initial member has its settings as variables in /etc/default/etcd.
set -eu
useradd --system etcd
install -d -o etcd -g etcd -m 0700 /var/lib/etcd
cat >/usr/lib/systemd/system/etcd.service <<'END'
[Service]
Type=notify
User=etcd
Environment=ETCD_NAME=%H ETCD_DATA_DIR=/var/lib/etcd/default DAEMON_ARGS=
EnvironmentFile=-/etc/default/%p
ExecStart=/usr/bin/etcd $DAEMON_ARGS
Restart=on-abnormal
[Install]
WantedBy=multi-user.target
END

[ -n "$INITIAL_CLUSTER" ] || exit 0
cat >/etc/default/etcd <<END
ETCD_INITIAL_ADVERTISE_PEER_URLS=http://$ADDR:2380
ETCD_LISTEN_PEER_URLS=http://$ADDR:2380
ETCD_ADVERTISE_CLIENT_URLS=http://$ADDR:2379
ETCD_LISTEN_CLIENT_URLS=http://$ADDR:2379,http://127.0.0.1:2379
ETCD_INITIAL_CLUSTER=$INITIAL_CLUSTER
ETCD_INITIAL_CLUSTER_STATE=new
ETCD_QUOTA_BACKEND_BYTES=$QUOTA
ETCD_MAX_TXN_OPS=$MAX_TXN_OPS
ETCD_AUTO_COMPACTION_RETENTION=2
END
if $ENABLE_V2; then
    echo ETCD_ENABLE_V2=true >>/etc/default/etcd
fi
