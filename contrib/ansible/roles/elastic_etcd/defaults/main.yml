---
# The output of "elastic-etcd secret new", best from a vault. With it the cluster has mutual TLS,
# auth, certificates that renew themselves, and one hour of auto-compaction.
elastic_etcd_secret: ""

# The group of the inventory that has all members of the cluster, and no other host.
elastic_etcd_group: "{{ 'etcd' if 'etcd' in groups else 'all' }}"

# The URL of the cluster, from "elastic-etcd discovery new". With it, or with another source of
# members in elastic_etcd_settings, the role does not use the inventory and adopts nothing.
elastic_etcd_discovery: ""

# Where this host serves clients and members. The names and URLs of etcd follow from it.
elastic_etcd_address: "{{ ansible_facts['default_ipv4']['address'] }}"
elastic_etcd_scheme: "{{ 'https' if elastic_etcd_secret else 'http' }}"

# Whether the role opens etcd's ports in firewalld or ufw, if one of them is active and closes them.
# Otherwise it only prints the command.
elastic_etcd_open_firewall: false

# Whether a new host saves a snapshot every day. On a host whose etcd has run, the role leaves
# elastic-etcd-snapshot.timer as it is.
elastic_etcd_daily_snapshot: true

# More settings for /etc/elastic-etcd/elastic-etcd.conf, as NAME: value. They replace those
# that the role sets, such as ELASTIC_ETCD_PRIORITY: "yes" on a new host.
elastic_etcd_settings: {}

# A repository with elastic-etcd, such as https://packages.example.org. "" adds none.
elastic_etcd_repository: ""

# The version of etcd, in quotes: a minor version such as "3.7", or a release such as "3.7.3". The role
# installs the package elastic-etcd-etcd-3.7, and upgrades a cluster that runs an older etcd or the
# distribution's: after a snapshot, one host at a time, through each minor version between.
# "" leaves etcd as it is, and a new host gets the distribution's.
elastic_etcd_etcd_version: ""

# Packages to install, in this order: names, or files of the host that end with .deb or .rpm.
# [] installs nothing. The names etcd and etcd-server are skipped on an adopted host, and with
# elastic_etcd_etcd_version. Without a repository, list the file of each minor version that is needed.
elastic_etcd_packages:
  - elastic-etcd
  - "{{ 'etcd-server' if ansible_facts['os_family'] == 'Debian' else 'etcd' }}"

# After a change of the settings, etcd restarts if "elastic-etcd status --can-stop" ends with
# one of these codes. A cluster of one or two needs [0, 3], also for an upgrade, and then stops for
# a moment.
elastic_etcd_restart_if: [0]

# A restart or an upgrade fails the play if it would hurt an old Patroni (before 3.3.9, 4.0.8 or 4.1.1),
# and prints what to do. true takes the risk.
elastic_etcd_ignore_patroni: false

# How many seconds a play waits for etcd. Founders first watch for other members for a minute.
elastic_etcd_start_timeout: 300

# The unit that runs etcd.
elastic_etcd_unit: etcd.service
