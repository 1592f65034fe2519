#cloud-config
#
# For three hosts of Debian or Ubuntu with fixed addresses: see docs/flatcar.md. All hosts use the same file, also
# when you reinstall one. Put their addresses into the last line.
#
# There is no public package repository yet. Build one with "make packages" and "make repository", serve it
# yourself (docs/reference/packages.md), and replace the word REPOSITORY_URL and its @ signs with its https URL.
#
# Then insert the file etcd.secret, which has the output of "elastic-etcd secret new":
#
#   umask 077
#   awk '$1 != "@SECRET@" { print; next } { while ((getline <"etcd.secret") > 0) print "      " $0 }' cloud-init-fixed.yaml >user-data
#
# Anyone who can read the user data then controls the cluster. docs/flatcar.md shows how hosts
# can fetch the secret from a secret store instead.

write_files:
  # cloud-init logs commands, but not the content of files.
  - path: /run/etcd.secret
    permissions: "0600"
    content: |
      @SECRET@
  # If all hosts are reinstalled, they bootstrap an empty cluster, unless this file names the bucket with their
  # snapshots (docs/backup.md). To name it, uncomment these lines, and replace the words between @ signs.
  #- path: /etc/elastic-etcd/elastic-etcd.conf.d/10-bucket.conf
  #  content: |
  #    ELASTIC_ETCD_SNAPSHOT_BUCKET="@SNAPSHOT_BUCKET@"
  #    ELASTIC_ETCD_SNAPSHOT_RECIPIENT=@SNAPSHOT_RECIPIENT@
  # Hosts without a role for the bucket need its keys, too.
  #- path: /etc/elastic-etcd/bucket-credentials
  #  permissions: "0600"
  #  content: |
  #    [default]
  #    aws_access_key_id = @ACCESS_KEY@
  #    aws_secret_access_key = @SECRET_KEY@

runcmd:
  # "packages:" would give up after one failed download. An image that has the packages downloads nothing.
  - |
    until ls /usr/bin/elastic-etcd /usr/lib/elastic-etcd/etcd/*/etcd >/dev/null 2>&1; do
      curl -fsSL -m 60 -o /etc/apt/sources.list.d/elastic-etcd.sources '@REPOSITORY_URL@/elastic-etcd.sources' && apt-get update
      DEBIAN_FRONTEND=noninteractive apt-get install -y elastic-etcd elastic-etcd-etcd-3.7 || sleep 10
    done
  - elastic-etcd setup --secret-file /run/etcd.secret --hosts 10.0.0.1,10.0.0.2,10.0.0.3 --bootstrap-when-empty --no-block
