#cloud-config
#
# For Debian, Fedora and similar distributions with cloud-init and etcd.service. All
# hosts use the same file: each finds its name and address at boot. Replace
# @DISCOVERY_URL@ with the URL that "elastic-etcd discovery new" prints. In the files of
# a release, the version and the checksums are filled in.

write_files:
  - path: /etc/elastic-etcd/elastic-etcd.conf
    content: |
      ELASTIC_ETCD_DISCOVERY=@DISCOVERY_URL@

  - path: /usr/local/sbin/elastic-etcd-address
    permissions: "0755"
    content: |
      #!/bin/sh
      # The address of etcd is that of the default route. It may change with a reboot.
      # Without a route yet, the exit code is 255: try again.
      set -eu
      address=$(ip -4 route get 192.0.2.1 | sed -n 's/.* src \([0-9.]*\).*/\1/p')
      if [ -z "$address" ]; then exit 255; fi
      s=${ETCD_CERT_FILE:+s} # https, if etcd has a certificate
      mkdir -p /run/elastic-etcd
      cat >/run/elastic-etcd/address.conf <<EOF
      ETCD_NAME=$(uname -n)
      ETCD_INITIAL_ADVERTISE_PEER_URLS=http$s://$address:2380
      ETCD_LISTEN_PEER_URLS=http$s://$address:2380
      ETCD_ADVERTISE_CLIENT_URLS=http$s://$address:2379
      ETCD_LISTEN_CLIENT_URLS=http$s://$address:2379,http$s://127.0.0.1:2379
      EOF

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
      EnvironmentFile=-/run/elastic-etcd/address.conf
      ExecCondition=+/usr/local/sbin/elastic-etcd-fetch
      ExecCondition=+/usr/local/sbin/elastic-etcd-address
      ExecCondition=+/usr/local/bin/elastic-etcd apply --gate --promotes --unit=%n
      ExecStartPost=-+/usr/local/bin/elastic-etcd promote --no-block --unit=%n
      Restart=on-failure
      RestartSec=5s
      TimeoutStartSec=10min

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
  - iproute2
  - etcd-server

# Runs once in the life of the host. Afterwards the unit is enabled.
runcmd:
  # On Debian, an upgrade of the package would restart etcd at any time: see docs/systemd.md.
  - [sh, -c, "apt-mark hold etcd-server || :"]
  - [sh, -c, "systemctl daemon-reload && systemctl enable etcd.service && systemctl restart --no-block etcd.service"]
