#cloud-config
#
# Use this file instead of cloud-init.yaml if your store cannot hold the token. The hosts then need a
# discovery service, and upload their snapshots with rclone. Replace the words between @ signs:
#
# REPOSITORY_URL      the https URL of your signed package repository
# DISCOVERY_URL       the URL that "elastic-etcd discovery new" prints
# SNAPSHOT_RECIPIENT  the public key that "age-keygen" prints (docs/backup.md)
# SNAPSHOT_REMOTE     where rclone uploads, such as :s3,provider=AWS,env_auth,no_check_bucket,region=REGION:BUCKET/etcd
#
# There is no public package repository yet. Build one with "make packages" and "make repository",
# and serve it yourself (docs/reference/packages.md).
#
# Then insert the file etcd.secret, which has the output of "elastic-etcd secret new":
#
#   umask 077
#   awk '$1 != "@SECRET@" { print; next } { while ((getline <"etcd.secret") > 0) print "      " $0 }' service-and-rclone.yaml >user-data
#
# Anyone who can read the user data then controls the cluster. docs/flatcar.md shows how hosts
# can fetch the secret from a secret store instead, and has the lines for dnf.

write_files:
  # cloud-init logs commands, but not the content of files.
  - path: /run/etcd.secret
    permissions: "0600"
    content: |
      @SECRET@
  - path: /etc/elastic-etcd/elastic-etcd.conf.d/snapshots.conf
    content: |
      ELASTIC_ETCD_SNAPSHOT_RECIPIENT=@SNAPSHOT_RECIPIENT@
      ELASTIC_ETCD_SNAPSHOT_RUN=/usr/local/bin/etcd-upload
  - path: /usr/local/bin/etcd-upload
    permissions: "0755"
    content: |
      #!/bin/sh
      exec rclone --config=/etc/elastic-etcd/rclone.conf --s3-no-check-bucket copy "$1" '@SNAPSHOT_REMOTE@'

runcmd:
  # "packages:" would give up after one failed download. An image that has the packages downloads nothing.
  - |
    until ls /usr/bin/elastic-etcd /usr/lib/elastic-etcd/etcd/*/etcd >/dev/null 2>&1; do
      curl -fsSL -m 60 -o /etc/apt/sources.list.d/elastic-etcd.sources '@REPOSITORY_URL@/elastic-etcd.sources' && apt-get update
      DEBIAN_FRONTEND=noninteractive apt-get install -y elastic-etcd elastic-etcd-etcd-3.7 || sleep 10
    done
  # rclone is installed in the background, so that etcd starts even if no repository has it.
  - |
    command -v rclone >/dev/null || systemd-run --unit=install-rclone --no-block -p Restart=on-failure -p RestartSec=1min \
      -E DEBIAN_FRONTEND=noninteractive -p ExecStartPre='-apt-get update' apt-get install -y rclone
  # With --group, a host leaves the cluster when it powers off. Omit the flag unless these hosts are
  # created and destroyed automatically, for example by an auto-scaling group.
  - elastic-etcd setup --secret-file /run/etcd.secret --discovery '@DISCOVERY_URL@' --group --no-block
