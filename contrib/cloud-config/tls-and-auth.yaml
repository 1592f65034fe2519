#cloud-config
#
# For sites that allow no CA key on hosts: cloud-init.yaml with certificates of your own instead
# of the secret, and the password that elastic-etcd needs once authentication is on.
# docs/tls-and-auth.md says how to make the certificates, and how to switch authentication on
# afterwards. For each host:
#
#   host=n1 address=10.0.0.1
#   grep -v SECRET cloud-init.yaml >etcd.yaml
#   sed -f - tls-and-auth.yaml >$host.yaml <<END
#   s|@ADDRESS@|$address|; s|@CA@|$(base64 -w0 ca.pem)|; s|@CERT@|$(base64 -w0 $host/host.pem)|
#   s|@KEY@|$(base64 -w0 $host/host-key.pem)|; s|@PASSWORD@|$(base64 -w0 password)|
#   END
#   cloud-init devel make-mime -a etcd.yaml:cloud-config -a $host.yaml:cloud-config >$host.mime
merge_how: list(append)+dict(recurse_list)+str()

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
    owner: etcd
    defer: true # until the package has created the user
  - path: /etc/elastic-etcd/password
    encoding: b64
    content: "@PASSWORD@"
    permissions: "0600"
  - path: /etc/elastic-etcd/elastic-etcd.conf
    append: true
    content: |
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
