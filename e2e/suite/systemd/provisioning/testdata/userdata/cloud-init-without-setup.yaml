#cloud-config
#
# For Debian, Fedora and similar distributions with cloud-init and etcd.service. All
# hosts use the same file: each finds its address at boot, and signs its own certificates.
# In the files of a release, the version and the checksums are filled in. Replace
# @DISCOVERY_URL@ with the URL that "elastic-etcd discovery new" prints. Then put in
# etcd.secret, the output of "elastic-etcd secret new":
#
#   umask 077
#   awk '$1 != "@SECRET@" { print; next } { while ((getline <"etcd.secret") > 0) print "      " $0 }' cloud-init.yaml >user-data
#
# Whoever can read the user data then owns the cluster. docs/provisioning.md says how hosts
# fetch the secret from a secret store instead.

write_files:
  - path: /etc/elastic-etcd/elastic-etcd.conf
    content: |
      ELASTIC_ETCD_DISCOVERY=@DISCOVERY_URL@
      ELASTIC_ETCD_SECRET_FILE=/etc/elastic-etcd/secret
      # On a host with several networks, name that of etcd:
      #ELASTIC_ETCD_ADDRESS=10.0.0.0/24
      ETCD_AUTO_COMPACTION_RETENTION=1h

  # cloud-init logs commands, but not the content of files.
  - path: /etc/elastic-etcd/secret
    permissions: "0600"
    content: |
      @SECRET@

  # This file must exist before the package is installed. Debian starts etcd at once,
  # which would found a new cluster.
  - path: /etc/systemd/system/etcd.service.d/10-elastic-etcd.conf
    content: |
      [Unit]
      Wants=network-online.target
      After=network-online.target
      RequiresMountsFor=/var/lib/etcd
      StartLimitIntervalSec=0
      [Service]
      NotifyAccess=all
      EnvironmentFile=-/etc/elastic-etcd/elastic-etcd.conf
      ExecCondition=+/usr/local/sbin/elastic-etcd-fetch
      ExecCondition=+/usr/local/bin/elastic-etcd apply --gate --promotes --unit=%n
      ExecStartPost=-+/usr/local/bin/elastic-etcd promote --no-block --unit=%n
      Restart=on-failure
      RestartSec=5s
      TimeoutStartSec=10min

  # These renew the certificates.
  - path: /etc/systemd/system/elastic-etcd-maintain.service
    content: |
      [Unit]
      Description=Upkeep of this host's etcd
      [Service]
      Type=oneshot
      Environment=ELASTIC_ETCD_UNIT=etcd.service
      EnvironmentFile=/etc/elastic-etcd/elastic-etcd.conf
      ExecStart=/usr/local/bin/elastic-etcd maintain
      SuccessExitStatus=75
      TimeoutStartSec=10min
  - path: /etc/systemd/system/elastic-etcd-maintain.timer
    content: |
      [Unit]
      Description=Upkeep of this host's etcd every minute
      [Timer]
      OnActiveSec=30s
      OnUnitInactiveSec=50s
      RandomizedDelaySec=10s
      AccuracySec=1s
      [Install]
      WantedBy=timers.target

  - path: /usr/local/sbin/elastic-etcd-fetch
    permissions: "0755"
    content: |
      #!/bin/sh
      # Downloads elastic-etcd if it is missing. A binary with a wrong checksum never runs.
      # If the download fails, the exit code is 255: try again.
      set -eu
      file=/usr/local/bin/elastic-etcd
      case $(uname -m) in
      x86_64) arch=amd64 sum=@SHA256_LINUX_AMD64@ ;;
      aarch64) arch=arm64 sum=@SHA256_LINUX_ARM64@ ;;
      *) echo "elastic-etcd-fetch: no binary for $(uname -m)" >&2; exit 78 ;;
      esac
      right() { echo "$sum  $1" | sha256sum --check --status 2>/dev/null; }
      if [ -s "$file" ]; then exit 0; fi
      curl --fail --silent --show-error --location --max-time 300 --output "$file.new" \
          "https://github.com/sttts/elastic-etcd/releases/download/@VERSION@/elastic-etcd-@VERSION@-linux-$arch" || exit 255
      if ! right "$file.new"; then
          echo "elastic-etcd-fetch: the download has a wrong checksum" >&2
          rm "$file.new"
          exit 78
      fi
      chmod 0755 "$file.new"
      mv "$file.new" "$file"

# On Fedora, etcd-server is called etcd.
packages:
  - curl
  - etcd-server

# Runs once in the life of the host. Afterwards the units are enabled.
runcmd:
  # On Debian, an upgrade of the package would restart etcd at any time: see docs/install.md.
  - [sh, -c, "apt-mark hold etcd-server || :"]
  - [sh, -c, "systemctl daemon-reload && systemctl enable etcd.service elastic-etcd-maintain.timer && systemctl restart --no-block etcd.service elastic-etcd-maintain.timer"]
