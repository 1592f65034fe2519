#!/bin/sh
# A host like Pigsty's, with all settings in a YAML file. A later host gets only the data directory and the certificates.
set -eu
useradd --system etcd
install -d -o etcd -g etcd -m 0750 /data/etcd /etc/etcd
install -o etcd -m 0600 -t /etc/etcd ca.pem n1/host.pem n1/host-key.pem
install -m 0600 password /etc/etcd.pass
cat >/etc/systemd/system/etcd.service <<END
[Service]
Type=notify
User=etcd
ExecStart=/usr/bin/etcd --config-file /etc/etcd/etcd.yml
Restart=on-failure
RestartSec=5
[Install]
WantedBy=multi-user.target
END
cat >/etc/etcd/etcd.yml <<END
data-dir: /data/etcd
bcrypt-cost: 4 # keeps logins fast on a busy test machine
client-transport-security:
  trusted-ca-file: /etc/etcd/ca.pem
  cert-file: /etc/etcd/host.pem
  key-file: /etc/etcd/host-key.pem
peer-transport-security:
  trusted-ca-file: /etc/etcd/ca.pem
  cert-file: /etc/etcd/host.pem
  key-file: /etc/etcd/host-key.pem
END

[ -n "$INITIAL_CLUSTER" ] || exit 0
cat >>/etc/etcd/etcd.yml <<END
name: $NAME
initial-advertise-peer-urls: https://$ADDR:2380
listen-peer-urls: https://$ADDR:2380
advertise-client-urls: https://$ADDR:2379
listen-client-urls: https://$ADDR:2379,https://127.0.0.1:2379
initial-cluster: $INITIAL_CLUSTER
initial-cluster-state: new
enable-grpc-gateway: true
quota-backend-bytes: $QUOTA
max-txn-ops: $MAX_TXN_OPS
auto-compaction-mode: periodic
auto-compaction-retention: 24h
END
