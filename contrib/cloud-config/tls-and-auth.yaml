#cloud-config
#
# For sites that do not allow a CA key on their hosts. Use it instead of cloud-init.yaml. It
# installs your own certificates, and the password that elastic-etcd needs once authentication is
# enabled. docs/reference/tls-and-auth.md explains how to create the certificates, and how to enable
# authentication afterwards. Replace REPOSITORY_URL and DISCOVERY_URL as in cloud-init.yaml. There is
# no public package repository yet, so you have to serve your own (docs/reference/packages.md).
# Then, for each host:
#
#   host=n1 address=10.0.0.1
#   umask 077
#   sed -f - tls-and-auth.yaml >$host.yaml <<END
#   /^#/b
#   s|@ADDRESS@|$address|; s|@CA@|$(base64 -w0 ca.pem)|; s|@CERT@|$(base64 -w0 $host/host.pem)|
#   s|@KEY@|$(base64 -w0 $host/host-key.pem)|; s|@PASSWORD@|$(base64 -w0 password)|
#   END

write_files:
  - path: /etc/etcd/ca.pem
    encoding: b64
    content: "@CA@"
  - path: /etc/etcd/host.pem
    encoding: b64
    content: "@CERT@"
  - path: /etc/etcd/host-key.pem
    encoding: b64
    content: "@KEY@"
    permissions: "0600"
  - path: /etc/elastic-etcd/password
    encoding: b64
    content: "@PASSWORD@"
    permissions: "0600"
  - path: /etc/elastic-etcd/elastic-etcd.conf
    permissions: "0600"
    content: |
      ELASTIC_ETCD_DISCOVERY=@DISCOVERY_URL@
      ELASTIC_ETCD_AUTO_COMPACTION=1h
      ELASTIC_ETCD_SNAPSHOT_EVERY=auto
      ELASTIC_ETCD_PRIORITY=yes
      ELASTIC_ETCD_ADDRESS=@ADDRESS@
      ELASTIC_ETCD_CACERT=/etc/etcd/ca.pem
      ELASTIC_ETCD_CERT=/etc/etcd/host.pem
      ELASTIC_ETCD_KEY=/etc/etcd/host-key.pem
      ELASTIC_ETCD_USER=root
      ELASTIC_ETCD_PASSWORD_FILE=/etc/elastic-etcd/password
      ETCD_TRUSTED_CA_FILE=/etc/etcd/ca.pem
      ETCD_CERT_FILE=/etc/etcd/host.pem
      ETCD_KEY_FILE=/etc/etcd/host-key.pem
      ETCD_CLIENT_CERT_AUTH=true
      ETCD_PEER_TRUSTED_CA_FILE=/etc/etcd/ca.pem
      ETCD_PEER_CERT_FILE=/etc/etcd/host.pem
      ETCD_PEER_KEY_FILE=/etc/etcd/host-key.pem
      ETCD_PEER_CLIENT_CERT_AUTH=true
      ETCD_PEER_CERT_ALLOWED_CN=etcd-member

runcmd:
  # "packages:" would give up after one failed download. An image that has the packages downloads nothing.
  - |
    until ls /usr/bin/elastic-etcd /usr/lib/elastic-etcd/etcd/*/etcd >/dev/null 2>&1; do
      curl -fsSL -m 60 -o /etc/apt/sources.list.d/elastic-etcd.sources '@REPOSITORY_URL@/elastic-etcd.sources' && apt-get update
      DEBIAN_FRONTEND=noninteractive apt-get install -y elastic-etcd elastic-etcd-etcd-3.7 || sleep 10
    done
  # Without a secret, setup only creates the user and the unit of etcd.
  - elastic-etcd setup --unit-only && chown etcd /etc/etcd/host-key.pem
  - systemctl enable --now --no-block etcd.service elastic-etcd-maintain.timer elastic-etcd-snapshot.timer
