#!/bin/sh
# A unit written by hand, as many guides have it: etcd runs as root, and all settings are flags.
set -eu
cat >/etc/systemd/system/etcd.service <<END
[Service]
Type=notify
ExecStart=/usr/bin/etcd \\
  --name $NAME \\
  --data-dir /var/lib/etcd \\
  --initial-advertise-peer-urls http://$ADDR:2380 \\
  --listen-peer-urls http://$ADDR:2380 \\
  --advertise-client-urls http://$ADDR:2379 \\
  --listen-client-urls http://$ADDR:2379,http://127.0.0.1:2379 \\
  --listen-metrics-urls http://$ADDR:2381 \\
  --initial-cluster $INITIAL_CLUSTER \\
  --initial-cluster-state new \\
  --quota-backend-bytes $QUOTA \\
  --max-txn-ops $MAX_TXN_OPS \\
  --auto-compaction-mode revision \\
  --auto-compaction-retention 10000
Restart=on-failure
RestartSec=5
[Install]
WantedBy=multi-user.target
END
