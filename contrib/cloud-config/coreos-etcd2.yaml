#cloud-config
#
# For CoreOS Container Linux and other systems with coreos-cloudinit and etcd2. All hosts
# use the same file: $private_ipv4 is filled in on each host. Replace @DISCOVERY_URL@
# with the URL that "elastic-etcd discovery new" prints. Flatcar has no etcd2, so use flatcar-fixed.yaml there.
#
# If you add keys, write them with underscores, such as drop_ins. Newer versions of coreos-cloudinit ignore a key
# with a hyphen.
#
# No release is published yet, so build one with "make examples RELEASE_URL=URL", and serve the files
# dist/elastic-etcd-* at that URL (docs/flatcar.md). Use the copy of this file in dist/contrib, in
# which the URL and the checksum of the download are filled in.
write_files:
  - path: /opt/bin/elastic-etcd-fetch
    permissions: "0755"
    owner: root
    content: |
      #!/bin/sh
      # Downloads elastic-etcd once. A binary with a wrong checksum never runs.
      set -eu
      file=/opt/bin/elastic-etcd
      right() { [ "$(sha256sum "$1" 2>/dev/null)" = "@SHA256_LINUX_AMD64@  $1" ]; }
      if right "$file"; then exit 0; fi
      url='@RELEASE_URL@/elastic-etcd-@VERSION@-linux-amd64'
      case $url in @*)
          echo "elastic-etcd-fetch: $url has a placeholder. Fill it in with: make examples RELEASE_URL=URL" >&2
          exit 78 ;;
      esac
      until curl --fail --silent --show-error --location --output "$file.new" "$url"
      do sleep 5; done
      if ! right "$file.new"; then
          echo "elastic-etcd-fetch: the download has a wrong checksum" >&2
          rm "$file.new"
          exit 78
      fi
      chmod 0755 "$file.new"
      mv "$file.new" "$file"

coreos:
  etcd2:
    name: $private_ipv4
    initial_advertise_peer_urls: http://$private_ipv4:2380
    listen_peer_urls: http://$private_ipv4:2380
    advertise_client_urls: http://$private_ipv4:2379,http://$private_ipv4:4001
    listen_client_urls: http://$private_ipv4:2379,http://$private_ipv4:4001,http://127.0.0.1:2379,http://127.0.0.1:4001

  units:
    - name: elastic-etcd.service
      content: |
        [Unit]
        Description=Decide how etcd2 bootstraps, joins or resumes its cluster
        Wants=network-online.target
        After=network-online.target
        RequiresMountsFor=/var/lib/etcd2
        Before=etcd2.service

        [Service]
        # If this oneshot unit fails, etcd2 stays down, so the command retries until the result is
        # final. The systemd of CoreOS does not allow Restart= here.
        Type=oneshot
        NotifyAccess=all
        TimeoutStartSec=0
        ExecStartPre=/opt/bin/elastic-etcd-fetch
        ExecStart=/bin/sh -c 'until /opt/bin/elastic-etcd apply --unit=etcd2.service --data-dir=/var/lib/etcd2 --name=$private_ipv4 --initial-advertise-peer-urls=http://$private_ipv4:2380 --discovery=@DISCOVERY_URL@; do code=$$?; case $$code in 2|6|78) exit $$code;; esac; sleep 5; done'

    # Must be the last unit: coreos-cloudinit waits for its start, which waits for the
    # cluster.
    - name: etcd2.service
      command: start
      drop_ins:
        - name: 10-elastic-etcd.conf
          content: |
            # An etcd2 that starts without a decision from elastic-etcd bootstraps a new cluster.
            [Unit]
            Requires=elastic-etcd.service
            After=elastic-etcd.service
            [Service]
            Restart=always
            RestartSec=5s
