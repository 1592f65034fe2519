# Alerts on the metrics that elastic-etcd writes for node_exporter. Copy this file to the
# rule_files of Prometheus. docs/metrics.md explains the metrics.
groups:
  - name: elastic-etcd
    rules:
      - alert: EtcdStartRefused
        expr: elastic_etcd_decision_exit_code != 0 and elastic_etcd_decision_exit_code != 75
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }}: elastic-etcd does not start etcd (exit code {{ $value }})"
          description: "It needs a human. Run on the host: elastic-etcd plan"
      - alert: EtcdStartWaits
        expr: elastic_etcd_decision_exit_code == 75
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: etcd has been waiting to start for 15 minutes"
          description: "Run on the host: elastic-etcd plan"
      - alert: EtcdNoQuorum
        expr: elastic_etcd_status_exit_code >= 75
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} sees no quorum of its etcd cluster"
          description: "Run on the host: elastic-etcd status"
      - alert: EtcdNoFaultTolerance
        expr: elastic_etcd_tolerance == 0 and elastic_etcd_voters > 2
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: the next voter that fails takes the quorum"
          description: "Start or replace the dead member. To see which: elastic-etcd status"
      - alert: EtcdMembershipChangeStuck
        expr: elastic_etcd_intent_age_seconds > 1800
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: a host has been changing the membership for {{ $value | humanizeDuration }}"
          description: "Other hosts wait for it. To see which: elastic-etcd status"
      - alert: EtcdCertificateExpires
        expr: elastic_etcd_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: the peer certificate of etcd expires in {{ $value | humanizeDuration }}"
          description: "Renew it. etcd reads the new file by itself."
      - alert: EtcdDatabaseNearQuota
        expr: max by (cluster_id, member, name) (elastic_etcd_db_size_bytes / elastic_etcd_db_quota_bytes) > 0.8
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The database of etcd member {{ $labels.name }} has {{ $value | humanizePercentage }} of its quota"
          description: "At 100%, the cluster takes no writes. Run on its host: elastic-etcd check-config; elastic-etcd maintain --dry-run. Under the alarm NOSPACE: elastic-etcd maintain --nospace"
      - alert: EtcdDataDiffers
        expr: max by (cluster_id, member, name) (elastic_etcd_hash_differs) == 1
        labels:
          severity: critical
        annotations:
          summary: "The data of etcd member {{ $labels.name }} ({{ $labels.member }}) differs from that of the others"
          description: "Run on a member: elastic-etcd maintain --hashes=now"
      - alert: EtcdAuthOff
        expr: elastic_etcd_auth_enabled == 0
        for: 15m # a new cluster gets its auth within minutes
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: auth is off in etcd, so every certificate from the secret may use all keys"
          description: "Give each application its login, and run: elastic-etcd auth enable. If auth is meant to be off, set ELASTIC_ETCD_AUTH=no on this host."
      - alert: EtcdSnapshotNotUploaded
        expr: time() - elastic_etcd_snapshot_upload_timestamp_seconds > 2 * 86400 or elastic_etcd_snapshot_upload_timestamp_seconds == 0
        for: 2h # the first upload may take an hour
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has uploaded no snapshot of etcd in the last two days"
          description: "Run on the host: systemctl status elastic-etcd-snapshot.timer elastic-etcd-snapshot.service"
      - alert: EtcdMetricsOld
        expr: time() - elastic_etcd_status_timestamp_seconds > 900
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: the metrics of elastic-etcd are {{ $value | humanizeDuration }} old"
          description: "Run on the host: systemctl status elastic-etcd-metrics.timer elastic-etcd-metrics.service"
