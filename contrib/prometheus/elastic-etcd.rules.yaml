# Alerts on the metrics that elastic-etcd writes for node_exporter. Copy this file to the
# rule_files of Prometheus. docs/reference/metrics.md explains the metrics.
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
          description: "This needs an operator. Run on the host: elastic-etcd plan"
      - alert: EtcdStartWaits
        expr: elastic_etcd_decision_exit_code == 75
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: etcd has been waiting to start for 15 minutes"
          description: "Run on the host: elastic-etcd plan"
      # This needs node_exporter's --collector.systemd, but none of the timers of elastic-etcd.
      - alert: EtcdUnitFailed
        expr: node_systemd_unit_state{name=~"etcd(-member)?.service", state="failed"} == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }}: {{ $labels.name }} has failed"
          description: "Run on the host: systemctl status {{ $labels.name }}"
      - alert: EtcdMemberDown
        expr: elastic_etcd_healthy_voters < elastic_etcd_voters
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: only {{ $value }} of the voters of its etcd cluster are healthy"
          description: "Start or replace the dead member. To find it, run: elastic-etcd status"
      # The exit statuses 3 and 4 have a quorum. Their causes have alerts of their own.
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
          summary: "{{ $labels.instance }}: the cluster loses its quorum if one more voter fails"
          description: "Start or replace the dead member. To find it, run: elastic-etcd status"
      - alert: EtcdMembershipChangeStuck
        expr: elastic_etcd_intent_age_seconds > 1800
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: a host has been changing the membership for {{ $value | humanizeDuration }}"
          description: "Other hosts are waiting for it. To find that host, run: elastic-etcd status"
      - alert: EtcdCertificateExpires
        expr: elastic_etcd_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: a certificate or CA for etcd expires in {{ $value | humanizeDuration }}"
          description: "To see which file it is, run on that host: elastic-etcd doctor"
      - alert: EtcdDatabaseNearQuota
        expr: max by (cluster_id, member, name) (elastic_etcd_db_size_bytes / elastic_etcd_db_quota_bytes) > 0.8
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The database of etcd member {{ $labels.name }} has {{ $value | humanizePercentage }} of its quota"
          description: "At 100%, the cluster accepts no writes. Run on its host: elastic-etcd check-config; elastic-etcd maintain --dry-run. If the NOSPACE alarm is already raised: elastic-etcd maintain --nospace"
      - alert: EtcdDataDiffers
        expr: max by (cluster_id, member, name) (elastic_etcd_hash_differs) == 1
        labels:
          severity: critical
        annotations:
          summary: "The data of etcd member {{ $labels.name }} ({{ $labels.member }}) differs from that of the others"
          description: "Its clients read other values. To get the line that repairs it, run: elastic-etcd doctor"
      - alert: EtcdHealedItself
        expr: max by (cluster_id, code) (elastic_etcd_risk{code=~"self-repaired|space-freed|compacted-early|stopped-beside-restore"})
        labels:
          severity: warning
        annotations:
          summary: "etcd cluster {{ $labels.cluster_id }} has healed by itself within the last week ({{ $labels.code }})"
          description: "The cause, such as a faulty disk, may still be there. Run on a member: elastic-etcd doctor"
      - alert: EtcdDiskSlow
        expr: max by (cluster_id) (elastic_etcd_risk{code="slow-syncs"})
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "The disk of a member of etcd cluster {{ $labels.cluster_id }} is slow, which delays writes and can cause elections"
          description: "Give etcd a faster or a dedicated disk. To see which member it is, run on any of them: elastic-etcd doctor"
      - alert: EtcdAuthOff
        expr: elastic_etcd_auth_enabled == 0
        for: 15m # a new cluster enables auth within minutes
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: auth is off in etcd, so every certificate from the secret may use all keys"
          description: "Give each application its login, and run: elastic-etcd auth enable. If auth is meant to be off, set ELASTIC_ETCD_AUTH=no on this host."
      - alert: EtcdBackupOld
        expr: time() - max by (cluster_id) (elastic_etcd_backup_timestamp_seconds) > min by (cluster_id) (elastic_etcd_backup_max_age_seconds)
        for: 1h # if the destination has no snapshot, a member saves one
        labels:
          severity: critical
        annotations:
          summary: "etcd cluster {{ $labels.cluster_id }} has no recent snapshot at the destination of its backups"
          description: "Run on a member: elastic-etcd status; elastic-etcd doctor"
      - alert: EtcdRestoreWindowReduced
        expr: max by (cluster_id, code) (elastic_etcd_risk{code=~"restore-window-shrunk|frequent-snapshots-stopped"} or elastic_etcd_risk{code="restore-window-gaps", urgency="soon"})
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Some moments of the last week cannot be restored in etcd cluster {{ $labels.cluster_id }} ({{ $labels.code }})"
          description: "Run on a member: elastic-etcd doctor"
      - alert: EtcdSnapshotNotUploaded
        expr: time() - elastic_etcd_snapshot_upload_timestamp_seconds > 2 * 86400 or elastic_etcd_snapshot_upload_timestamp_seconds == 0
        for: 2h # the first upload may take an hour
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has uploaded no snapshot of etcd in the last two days"
          description: "Run on the host: systemctl status elastic-etcd-snapshot.timer elastic-etcd-snapshot.service"
      # This alert fires immediately, because the incident may already be over. The member and the
      # cause are not labels of the alert, because they can change while the hosts' reports arrive,
      # and one stall would then raise several alerts.
      - alert: EtcdIncident
        expr: time() - max by (cluster_id) (elastic_etcd_incident_timestamp_seconds) < 900
        labels:
          severity: warning
        annotations:
          summary: >-
            etcd cluster {{ $labels.cluster_id }} had an incident
            {{- range printf "topk(1, elastic_etcd_incident_timestamp_seconds{cluster_id=%q})" $labels.cluster_id | query -}}
            : {{ .Labels.cause }}{{ with .Labels.name }}, on member {{ . }}{{ end }}{{ end }}
          description: "Run on a member: elastic-etcd doctor"
      # An outage of less than 5 seconds is an ordinary leader election, after which clients retry.
      - alert: EtcdOutage
        expr: max by (cluster_id) (elastic_etcd_outage_min_duration_seconds >= 5 and time() - elastic_etcd_outage_timestamp_seconds - elastic_etcd_outage_max_duration_seconds < 900)
        labels:
          severity: warning
        annotations:
          summary: "etcd cluster {{ $labels.cluster_id }} accepted no writes for at least {{ $value | humanizeDuration }}"
          description: "Run on a member: elastic-etcd doctor"
      - alert: EtcdTokenUnusable
        expr: max by (cluster_id, code) (elastic_etcd_risk{code=~"token-.*"})
        for: 5m # maintain repairs an outdated token within a minute, and the service may be restarting
        labels:
          severity: critical
        annotations:
          summary: "No new host can join etcd cluster {{ $labels.cluster_id }} with its discovery token ({{ $labels.code }})"
          description: "Replace no host until this is fixed. Run on a member: elastic-etcd status"
      - alert: EtcdUrgentRisk
        # The excluded codes are covered by other rules.
        expr: max by (cluster_id, code) (elastic_etcd_risk{urgency="now", code!~"no-quorum|no-access|member-down|hashes-differ|near-quota|certificate-ends|token-.*"})
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "etcd cluster {{ $labels.cluster_id }} has the urgent risk {{ $labels.code }}"
          description: "Run on a member: elastic-etcd doctor"
      - alert: EtcdReadingsOld
        expr: elastic_etcd_status_timestamp_seconds - elastic_etcd_reading_timestamp_seconds > 900
        for: 5m # after a boot, the metrics may be written before the first health sample
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has taken no health sample of its etcd for {{ $value | humanizeDuration }}, so incidents may go unnoticed"
          description: "Run on the host: systemctl status elastic-etcd-maintain.timer elastic-etcd-maintain.service"
      - alert: EtcdMetricsOld
        expr: time() - elastic_etcd_status_timestamp_seconds > 900
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: the metrics of elastic-etcd are {{ $value | humanizeDuration }} old"
          description: "Run on the host: systemctl status elastic-etcd-metrics.timer elastic-etcd-metrics.service"
