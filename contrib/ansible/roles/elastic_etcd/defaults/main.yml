---
# The output of "elastic-etcd secret new". Keep it in a vault. With a secret, the cluster has mutual
# TLS, auth, automatically renewed certificates, and auto-compaction with a retention of one hour.
elastic_etcd_secret: ""

# A secret of the same kind, in place of elastic_etcd_secret, for a cluster that is to keep its own
# URLs, certificates and users. It gives an adopted cluster what "elastic-etcd adopt --all" does.
elastic_etcd_signing_secret: ""

# The inventory group that contains all members of the cluster, and no other host.
elastic_etcd_group: "{{ 'etcd' if 'etcd' in groups else 'all' }}"

# The discovery URL of the cluster, from "elastic-etcd discovery new". If you set it, or another
# discovery source in elastic_etcd_settings, the role does not take the members from the inventory,
# and does not adopt a running etcd.
elastic_etcd_discovery: ""

# The address at which this host serves clients and other members. etcd's URLs are derived from it.
elastic_etcd_address: "{{ ansible_facts['default_ipv4']['address'] }}"

# The scheme of etcd's URLs. With a secret, it is https. Without one, the play fails unless you set
# it, because with http, anyone who reaches the ports can read and write all keys.
elastic_etcd_scheme: ""

# Whether the role opens etcd's ports if an active firewalld or ufw blocks them. With false, it only
# prints the command that opens them.
elastic_etcd_open_firewall: false

# Whether a new host saves a snapshot every day. On a host where etcd has already run, the role
# leaves elastic-etcd-snapshot.timer as it is.
elastic_etcd_daily_snapshot: true

# The interval of the frequent snapshots: auto, "off", or a duration from 10s. With "", a new host
# with the daily snapshot gets auto, and other hosts keep their setting. The budget is a size such as 4GB.
elastic_etcd_snapshot_every: ""
elastic_etcd_snapshot_budget: ""

# The public key from age-keygen to which snapshots are encrypted, or a list of such keys.
elastic_etcd_snapshot_recipient: ""

# The URL to which encrypted snapshots are uploaded, such as s3://BUCKET/etcd?region=eu-west-1. With
# "", they go beside the discovery token if that is in a bucket. With "no", nothing is uploaded.
elastic_etcd_snapshot_bucket: ""

# The keys for the bucket of the snapshots and of the token. Keep them in a vault. With "", the role
# leaves /etc/elastic-etcd/bucket-credentials as it is. A host without it uses its instance's role.
elastic_etcd_bucket_access_key: ""
elastic_etcd_bucket_secret_key: ""

# The proxy through which hosts reach the bucket, such as http://proxy:3128. It becomes HTTP_PROXY
# and HTTPS_PROXY, so it also applies to a discovery service. Members connect to each other directly.
elastic_etcd_bucket_proxy: ""

# The certificate of the store's private CA as PEM text, such as "{{ lookup('file', 'ca.pem') }}".
elastic_etcd_bucket_ca: ""

# Additional settings for /etc/elastic-etcd/elastic-etcd.conf, as NAME: value. They override the
# role's own settings, such as ELASTIC_ETCD_PRIORITY: "yes" on a new host.
elastic_etcd_settings: {}

# The URL of a package repository with elastic-etcd, such as https://packages.example.org. With "",
# the role adds no repository.
elastic_etcd_repository: ""

# The version of etcd, in quotes: a minor version such as "3.7", or a release such as "3.7.5". The
# role installs the matching package, such as elastic-etcd-etcd-3.7. If the cluster runs an older
# etcd or that of the distribution, the role saves a snapshot, and then upgrades one host at a time,
# through each intermediate minor version. With "", etcd stays as it is, and a new host gets the
# distribution's etcd.
elastic_etcd_etcd_version: ""

# The packages to install, in this order: package names, or paths of .deb or .rpm files on the host.
# [] installs nothing. The packages etcd and etcd-server are skipped on an adopted host, and if
# elastic_etcd_etcd_version is set. Without a repository, list the file of each minor version that
# you need.
elastic_etcd_packages:
  - elastic-etcd
  - "{{ 'etcd-server' if ansible_facts['os_family'] == 'Debian' else 'etcd' }}"

# After a change of the settings, etcd is restarted only if "elastic-etcd status --can-stop" exits
# with one of these codes. A cluster of one or two members needs [0, 3], for upgrades too, and is
# then briefly unavailable.
elastic_etcd_restart_if: [0]

# If a restart or an upgrade would harm an old Patroni (before 3.3.9, 4.0.8 or 4.1.1), the play
# fails and prints what to do. Set this to true to accept the risk.
elastic_etcd_ignore_patroni: false

# How many seconds a play waits for etcd to start. A host that replaces a dead member first watches
# it for a minute.
elastic_etcd_start_timeout: 300

# The unit that runs etcd.
elastic_etcd_unit: etcd.service
