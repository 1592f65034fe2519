---
argument_specs:
  main:
    short_description: Run etcd with elastic-etcd
    options:
      elastic_etcd_secret:
        type: str
        no_log: true
        description: The secret of the cluster, from "elastic-etcd secret new"
      elastic_etcd_signing_secret:
        type: str
        no_log: true
        description: The secret of a cluster that keeps its own URLs, certificates and users
      elastic_etcd_group:
        type: str
        description: The inventory group that contains the members
      elastic_etcd_discovery:
        type: str
        description: The discovery URL of the cluster, from "elastic-etcd discovery new"
      elastic_etcd_address:
        type: str
        description: The address at which this host serves clients and other members
      elastic_etcd_scheme:
        type: str
        choices: ["", http, https]
        description: The scheme of etcd's URLs
      elastic_etcd_open_firewall:
        type: bool
        description: Whether to open etcd's ports in firewalld or ufw
      elastic_etcd_daily_snapshot:
        type: bool
        description: Whether a new host saves a snapshot every day
      elastic_etcd_snapshot_every:
        type: str
        description: The interval of the frequent snapshots, or auto, or off
      elastic_etcd_snapshot_budget:
        type: str
        description: The size that the frequent snapshots may have together
      elastic_etcd_snapshot_recipient:
        type: raw
        description: The age public key to which snapshots are encrypted, or a list of such keys
      elastic_etcd_snapshot_bucket:
        type: str
        description: The S3 URL to which snapshots are uploaded
      elastic_etcd_bucket_access_key:
        type: str
        no_log: true
        description: The access key ID for the bucket
      elastic_etcd_bucket_secret_key:
        type: str
        no_log: true
        description: The secret access key for the bucket
      elastic_etcd_bucket_proxy:
        type: str
        no_log: true
        description: The URL of the proxy through which hosts reach the bucket
      elastic_etcd_bucket_ca:
        type: str
        description: The certificate of the store's private CA, as PEM text
      elastic_etcd_settings:
        type: dict
        description: Additional settings for elastic-etcd.conf
      elastic_etcd_repository:
        type: str
        description: The URL of a repository with elastic-etcd
      elastic_etcd_etcd_version:
        type: str
        description: The version of etcd to install or upgrade to, such as "3.7"
      elastic_etcd_packages:
        type: list
        elements: str
        description: Packages to install
      elastic_etcd_restart_if:
        type: list
        elements: int
        description: Exit codes of "elastic-etcd status --can-stop" that allow a restart of etcd
      elastic_etcd_ignore_patroni:
        type: bool
        description: Restart and upgrade etcd even if that may harm an old Patroni
      elastic_etcd_start_timeout:
        type: int
        description: How many seconds a play waits for etcd
      elastic_etcd_unit:
        type: str
        description: The unit that runs etcd
