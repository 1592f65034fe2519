#cloud-config
#
# For an auto-scaling group of Debian or Ubuntu. For hosts with fixed addresses, use cloud-init-fixed.yaml.
# All hosts use the same file. Replace the words between @ signs:
#
# REPOSITORY_URL      the https URL of your signed package repository
# DISCOVERY_URL       the URL that "elastic-etcd discovery new --server s3://BUCKET/etcd" prints
# SNAPSHOT_RECIPIENT  the public key that "age-keygen" prints (docs/backup.md)
#
# The hosts upload their snapshots to the same bucket, which they access with their instance's role. If they
# have none, add /etc/elastic-etcd/bucket-credentials to write_files (docs/reference/discovery.md).
#
# There is no public package repository yet. Build one with "make packages" and "make repository",
# and serve it yourself (docs/reference/packages.md).
#
# Then insert the file etcd.secret, which has the output of "elastic-etcd secret new":
#
#   umask 077
#   awk '$1 != "@SECRET@" { print; next } { while ((getline <"etcd.secret") > 0) print "      " $0 }' cloud-init.yaml >user-data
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

runcmd:
  # "packages:" would give up after one failed download. An image that has the packages downloads nothing.
  - |
    until ls /usr/bin/elastic-etcd /usr/lib/elastic-etcd/etcd/*/etcd >/dev/null 2>&1; do
      curl -fsSL -m 60 -o /etc/apt/sources.list.d/elastic-etcd.sources '@REPOSITORY_URL@/elastic-etcd.sources' && apt-get update
      DEBIAN_FRONTEND=noninteractive apt-get install -y elastic-etcd elastic-etcd-etcd-3.7 || sleep 10
    done
  # With --group, a host leaves the cluster when it powers off. Omit the flag unless these hosts are
  # created and destroyed automatically, for example by an auto-scaling group.
  - elastic-etcd setup --secret-file /run/etcd.secret --discovery '@DISCOVERY_URL@' --group --no-block
