#cloud-config
#
# For three hosts of Flatcar Container Linux with fixed addresses, and its etcd-member.service: see docs/flatcar.md.
# All hosts use the same file, also when you reinstall one. Put their addresses after --hosts.
#
# No release is published yet, so build one with "make examples RELEASE_URL=URL", and serve the files
# dist/elastic-etcd-* at that URL. Use the copy of this file in dist/contrib, in which the URL and the checksum of
# the download are filled in.
#
# Then insert the file etcd.secret, which has the output of "elastic-etcd secret new":
#
#   umask 077
#   awk '$1 != "@SECRET@" { print; next } { while ((getline <"etcd.secret") > 0) print "      " $0 }' flatcar-fixed.yaml >user-data
#
# Anyone who can read the user data then controls the cluster.
#
# If you add keys, write them with underscores, such as drop_ins. Flatcar ignores a key with a hyphen.

# coreos-cloudinit writes these files at every boot. So the script installs everything that changes later, such as
# the secret and the version of etcd, and runs only until it has succeeded once.
write_files:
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
  - path: /opt/bin/elastic-etcd-first-boot
    permissions: "0755"
    content: |
      #!/bin/sh
      set -eu
      etcd_version=3.6.18

      # A binary with a wrong checksum never runs.
      url='@RELEASE_URL@/elastic-etcd-@VERSION@-linux-amd64'
      case $url in @*)
          echo "$url has a placeholder. Fill it in with: make examples RELEASE_URL=URL" >&2
          exit 78 ;;
      esac
      download=/opt/bin/elastic-etcd.new
      until curl --fail --silent --show-error --location --output $download "$url"; do sleep 5; done
      echo "@SHA256_LINUX_AMD64@  $download" | sha256sum --check
      chmod 0755 $download
      mv $download /opt/bin/elastic-etcd

      # The owner of the data directory becomes the owner of the member's private key.
      install -d -m 0700 -o etcd /var/lib/etcd
      dropins=/etc/systemd/system/etcd-member.service.d
      mkdir -p $dropins
      printf '[Service]\nEnvironment=ETCD_IMAGE_TAG=v%s\n' $etcd_version >$dropins/20-image.conf
      systemctl daemon-reload

      # Only setup enables etcd, so it cannot start without elastic-etcd. The container sees /etc/ssl/certs.
      /opt/bin/elastic-etcd setup --secret-file /run/etcd.secret \
          --hosts 10.0.0.1,10.0.0.2,10.0.0.3 --bootstrap-when-empty --no-block \
          --unit etcd-member.service --etcd-version $etcd_version --tls-dir /etc/ssl/certs/elastic-etcd

      # Flatcar reboots a host for an update regardless of the other hosts. This unit delays each shutdown until
      # etcd can stop safely, for ten minutes at most.
      systemctl enable --now --no-block elastic-etcd-hold.service

      sync
      touch /etc/elastic-etcd/first-boot-done
      sync

coreos:
  units:
    - name: elastic-etcd-first-boot.service
      command: start
      content: |
        [Unit]
        Description=Install elastic-etcd, and set up etcd-member.service
        ConditionPathExists=!/etc/elastic-etcd/first-boot-done
        Wants=network-online.target
        After=network-online.target

        [Service]
        Type=oneshot
        ExecStart=/opt/bin/elastic-etcd-first-boot
