# Tests of contrib/prometheus/elastic-etcd.rules.yaml, for promtool test rules.
rule_files: [../../prometheus/elastic-etcd.rules.yaml]
evaluation_interval: 1m
tests:
  - name: a healthy host
    interval: 1m
    input_series:
      - {series: 'elastic_etcd_decision_exit_code{instance="n1"}', values: 0x60}
      - {series: 'elastic_etcd_status_exit_code{instance="n1"}', values: 0x60}
      - {series: 'elastic_etcd_status_timestamp_seconds{instance="n1"}', values: 0+60x60}
      - {series: 'elastic_etcd_voters{instance="n1"}', values: 3x60}
      - {series: 'elastic_etcd_tolerance{instance="n1"}', values: 1x60}
      - {series: 'elastic_etcd_intent_age_seconds{instance="n1"}', values: 0x60}
      - {series: 'elastic_etcd_certificate_expiry_timestamp_seconds{instance="n1"}', values: 2592000x60}
      - {series: 'elastic_etcd_db_size_bytes{instance="n1", cluster_id="c1", member="2", name="n2"}', values: 80x60}
      - {series: 'elastic_etcd_db_quota_bytes{instance="n1", cluster_id="c1", member="2", name="n2"}', values: 100x60}
      - {series: 'elastic_etcd_db_size_bytes{instance="n3", cluster_id="c1", member="2", name="n2"}', values: 80x60}
      - {series: 'elastic_etcd_db_quota_bytes{instance="n3", cluster_id="c1", member="2", name="n2"}', values: 100x60}
    alert_rule_test:
      - {eval_time: 1h, alertname: EtcdDatabaseNearQuota}
      - {eval_time: 1h, alertname: EtcdDataDiffers}
      - {eval_time: 1h, alertname: EtcdStartRefused}
      - {eval_time: 1h, alertname: EtcdStartWaits}
      - {eval_time: 1h, alertname: EtcdNoQuorum}
      - {eval_time: 1h, alertname: EtcdNoFaultTolerance}
      - {eval_time: 1h, alertname: EtcdMembershipChangeStuck}
      - {eval_time: 1h, alertname: EtcdCertificateExpires}
      - {eval_time: 1h, alertname: EtcdMetricsOld}
  - name: each alert fires
    interval: 1m
    input_series:
      - {series: 'elastic_etcd_decision_exit_code{instance="refused"}', values: 78x60}
      - {series: 'elastic_etcd_decision_exit_code{instance="waits"}', values: 75x60}
      - {series: 'elastic_etcd_status_exit_code{instance="n1"}', values: 75x60}
      - {series: 'elastic_etcd_status_timestamp_seconds{instance="n1"}', values: 0x60}
      - {series: 'elastic_etcd_voters{instance="n1"}', values: 3x60}
      - {series: 'elastic_etcd_tolerance{instance="n1"}', values: 0x60}
      - {series: 'elastic_etcd_intent_age_seconds{instance="n1"}', values: 0+60x60}
      - {series: 'elastic_etcd_certificate_expiry_timestamp_seconds{instance="n1"}', values: 867600x60}
      - {series: 'elastic_etcd_db_size_bytes{instance="n1", cluster_id="c1", member="2", name="n2"}', values: 81x60}
      - {series: 'elastic_etcd_db_quota_bytes{instance="n1", cluster_id="c1", member="2", name="n2"}', values: 100x60}
      - {series: 'elastic_etcd_hash_differs{instance="n1", cluster_id="c1", member="2", name="n2"}', values: 1x60}
      - {series: 'elastic_etcd_db_size_bytes{instance="n3", cluster_id="c1", member="2", name="n2"}', values: 81x60}
      - {series: 'elastic_etcd_db_quota_bytes{instance="n3", cluster_id="c1", member="2", name="n2"}', values: 100x60}
      - {series: 'elastic_etcd_hash_differs{instance="n3", cluster_id="c1", member="2", name="n2"}', values: 1x60}
    promql_expr_test:
      - expr: count by (alertname, instance, name) (ALERTS{alertstate="firing"})
        eval_time: 1h
        exp_samples:
          - {labels: '{alertname="EtcdStartRefused", instance="refused"}', value: 1}
          - {labels: '{alertname="EtcdStartWaits", instance="waits"}', value: 1}
          - {labels: '{alertname="EtcdNoQuorum", instance="n1"}', value: 1}
          - {labels: '{alertname="EtcdNoFaultTolerance", instance="n1"}', value: 1}
          - {labels: '{alertname="EtcdMembershipChangeStuck", instance="n1"}', value: 1}
          - {labels: '{alertname="EtcdCertificateExpires", instance="n1"}', value: 1}
          - {labels: '{alertname="EtcdDatabaseNearQuota", name="n2"}', value: 1}
          - {labels: '{alertname="EtcdDataDiffers", name="n2"}', value: 1}
          - {labels: '{alertname="EtcdMetricsOld", instance="n1"}', value: 1}
  - name: the exit status 4 has a quorum, and its cause raises the alert
    interval: 1m
    input_series:
      - {series: 'elastic_etcd_status_exit_code{instance="n1"}', values: 4x60}
      - {series: 'elastic_etcd_risk{instance="n1", cluster_id="c1", code="alarm", urgency="now"}', values: 1x60}
      - {series: 'elastic_etcd_risk{instance="n1", cluster_id="c1", code="separate-clusters", urgency="now"}', values: 1x60}
    promql_expr_test:
      - expr: count by (alertname, code) (ALERTS{alertstate="firing"})
        eval_time: 1h
        exp_samples:
          - {labels: '{alertname="EtcdUrgentRisk", code="alarm"}', value: 1}
          - {labels: '{alertname="EtcdUrgentRisk", code="separate-clusters"}', value: 1}
  - name: hosts that stay down
    interval: 1m
    input_series:
      - {series: 'node_systemd_unit_state{instance="failed", name="etcd.service", state="failed"}', values: 1x10}
      - {series: 'node_systemd_unit_state{instance="spare", name="etcd.service", state="failed"}', values: 0x10}
      - {series: 'node_systemd_unit_state{instance="spare", name="etcd.service", state="activating"}', values: 1x10}
      - {series: 'elastic_etcd_voters{instance="down"}', values: 5x10}
      - {series: 'elastic_etcd_healthy_voters{instance="down"}', values: 4x10}
      - {series: 'elastic_etcd_voters{instance="reboot"}', values: 5x10}
      - {series: 'elastic_etcd_healthy_voters{instance="reboot"}', values: 5x7 4x2}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="EtcdUnitFailed", instance="failed"}', value: 1}
          - {labels: '{alertname="EtcdMemberDown", instance="down"}', value: 1}
  - name: auth
    interval: 1m
    input_series:
      - {series: 'elastic_etcd_auth_enabled{instance="on"}', values: 1x60}
      - {series: 'elastic_etcd_auth_enabled{instance="founded"}', values: 0x11 1x49}
      - {series: 'elastic_etcd_auth_enabled{instance="restored"}', values: 1x9 0x51}
      - {series: 'elastic_etcd_status_exit_code{instance="declined"}', values: 0x60}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="EtcdAuthOff", alertstate="firing"})
        eval_time: 11m
      - expr: count by (instance) (ALERTS{alertname="EtcdAuthOff", alertstate="firing"})
        eval_time: 1h
        exp_samples:
          - {labels: '{instance="restored"}', value: 1}
  - name: uploads of snapshots
    interval: 5m
    input_series:
      - {series: 'elastic_etcd_snapshot_upload_timestamp_seconds{instance="daily"}', values: 1x287 86400x287 172800x60}
      - {series: 'elastic_etcd_snapshot_upload_timestamp_seconds{instance="slow-first"}', values: 0x11 3600x287 90000x340}
      - {series: 'elastic_etcd_snapshot_upload_timestamp_seconds{instance="stopped"}', values: 1x640}
      - {series: 'elastic_etcd_snapshot_upload_timestamp_seconds{instance="never"}', values: 0x640}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="EtcdSnapshotNotUploaded", alertstate="firing"})
        eval_time: 55m
      - expr: count by (instance) (ALERTS{alertname="EtcdSnapshotNotUploaded", alertstate="firing"})
        eval_time: 3h
        exp_samples:
          - {labels: '{instance="never"}', value: 1}
      - expr: count by (instance) (ALERTS{alertname="EtcdSnapshotNotUploaded", alertstate="firing"})
        eval_time: 51h
        exp_samples:
          - {labels: '{instance="never"}', value: 1}
          - {labels: '{instance="stopped"}', value: 1}
  - name: a stall of ten seconds at 10m, whose cause the hosts learn one after the other
    interval: 1m
    input_series:
      - {series: 'elastic_etcd_incident_timestamp_seconds{instance="n1", cluster_id="c1", cause="unknown"}', values: _x11 590 stale}
      - {series: 'elastic_etcd_incident_timestamp_seconds{instance="n1", cluster_id="c1", member="2", name="n2", cause="slow-disk"}', values: _x12 600x48}
      - {series: 'elastic_etcd_incident_timestamp_seconds{instance="n3", cluster_id="c1", member="2", name="n2", cause="slow-disk"}', values: _x12 600x48}
      - {series: 'elastic_etcd_incident_timestamp_seconds{instance="n3", cluster_id="c1", member="3", name="n3", cause="killed"}', values: -3600x60}
    alert_rule_test:
      - {eval_time: 10m, alertname: EtcdIncident}
      - eval_time: 11m
        alertname: EtcdIncident
        exp_alerts:
          - exp_labels: {cluster_id: c1, severity: warning}
            exp_annotations: {summary: "etcd cluster c1 had an incident: unknown", description: "Run on a member: elastic-etcd doctor"}
      - eval_time: 24m
        alertname: EtcdIncident
        exp_alerts:
          - exp_labels: {cluster_id: c1, severity: warning}
            exp_annotations: {summary: "etcd cluster c1 had an incident: slow-disk, on member n2", description: "Run on a member: elastic-etcd doctor"}
      - {eval_time: 26m, alertname: EtcdIncident}
  - name: an outage from 1m to 21m, and an election in another cluster
    interval: 1m
    input_series:
      - {series: 'elastic_etcd_outage_timestamp_seconds{instance="n1", cluster_id="c1"}', values: _x22 60x30}
      - {series: 'elastic_etcd_outage_min_duration_seconds{instance="n1", cluster_id="c1"}', values: _x22 1150x30}
      - {series: 'elastic_etcd_outage_max_duration_seconds{instance="n1", cluster_id="c1"}', values: _x22 1200x30}
      - {series: 'elastic_etcd_outage_timestamp_seconds{instance="m1", cluster_id="c2"}', values: _x22 1200x30}
      - {series: 'elastic_etcd_outage_min_duration_seconds{instance="m1", cluster_id="c2"}', values: _x22 1x30}
      - {series: 'elastic_etcd_outage_max_duration_seconds{instance="m1", cluster_id="c2"}', values: _x22 3x30}
    alert_rule_test:
      - eval_time: 23m
        alertname: EtcdOutage
        exp_alerts:
          - exp_labels: {cluster_id: c1, severity: warning}
            exp_annotations: {summary: "etcd cluster c1 accepted no writes for at least 19m 10s", description: "Run on a member: elastic-etcd doctor"}
      - {eval_time: 37m, alertname: EtcdOutage}
  - name: discovery tokens
    interval: 1m
    input_series:
      - {series: 'elastic_etcd_risk{instance="n1", cluster_id="c1", code="token-lost", urgency="now"}', values: 1x30}
      - {series: 'elastic_etcd_risk{instance="n3", cluster_id="c1", code="token-lost", urgency="now"}', values: 1x30}
      - {series: 'elastic_etcd_risk{instance="m1", cluster_id="c2", code="token-unreachable", urgency="soon"}', values: 1x30}
      - {series: 'elastic_etcd_risk{instance="k1", cluster_id="c3", code="token-outdated", urgency="now"}', values: _x7 1 1 stale}
    promql_expr_test:
      - expr: count by (alertname, cluster_id, code) (ALERTS{alertstate="firing"})
        eval_time: 9m
        exp_samples:
          - {labels: '{alertname="EtcdTokenUnusable", cluster_id="c1", code="token-lost"}', value: 1}
          - {labels: '{alertname="EtcdTokenUnusable", cluster_id="c2", code="token-unreachable"}', value: 1}
  - name: a host has repaired itself
    interval: 1m
    input_series:
      - {series: 'elastic_etcd_risk{instance="n1", cluster_id="c1", code="self-repaired", urgency="soon"}', values: 1x30}
      - {series: 'elastic_etcd_risk{instance="n2", cluster_id="c1", code="self-repaired", urgency="soon"}', values: 1x30}
    promql_expr_test:
      - expr: count by (alertname, cluster_id, code) (ALERTS{alertstate="firing"})
        eval_time: 1m
        exp_samples:
          - {labels: '{alertname="EtcdHealedItself", cluster_id="c1", code="self-repaired"}', value: 1}
  - name: a slow disk
    interval: 1m
    input_series:
      - {series: 'elastic_etcd_risk{instance="n1", cluster_id="c1", code="slow-syncs", urgency="soon"}', values: 1x30}
      - {series: 'elastic_etcd_risk{instance="n2", cluster_id="c1", code="slow-syncs", urgency="soon"}', values: 1x30}
      - {series: 'elastic_etcd_risk{instance="m1", cluster_id="c2", code="slow-syncs", urgency="soon"}', values: _x26 1x4}
    promql_expr_test:
      - expr: count by (alertname, cluster_id) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="EtcdDiskSlow", cluster_id="c1"}', value: 1}
  - name: risks and readings
    interval: 1m
    input_series:
      - {series: 'elastic_etcd_risk{instance="n1", cluster_id="c1", code="disk-nearly-full", urgency="now"}', values: 1x30}
      - {series: 'elastic_etcd_risk{instance="n3", cluster_id="c1", code="disk-nearly-full", urgency="now"}', values: 1x30}
      - {series: 'elastic_etcd_risk{instance="n1", cluster_id="c1", code="no-quorum", urgency="now"}', values: 1x30}
      - {series: 'elastic_etcd_risk{instance="n1", cluster_id="c1", code="no-access", urgency="now"}', values: 1x30}
      - {series: 'elastic_etcd_risk{instance="n1", cluster_id="c1", code="even-size", urgency="soon"}', values: 1x30}
      - {series: 'elastic_etcd_risk{instance="n1", cluster_id="c1", code="restore-window-shrunk", urgency="advice"}', values: 1x30}
      - {series: 'elastic_etcd_risk{instance="n1", cluster_id="c1", code="restore-window-gaps", urgency="soon"}', values: 1x30}
      - {series: 'elastic_etcd_risk{instance="m1", cluster_id="c2", code="restore-window-gaps", urgency="advice"}', values: 1x30}
      - {series: 'elastic_etcd_status_timestamp_seconds{instance="n1"}', values: 0+60x30}
      - {series: 'elastic_etcd_reading_timestamp_seconds{instance="n1"}', values: 0+60x30}
      - {series: 'elastic_etcd_status_timestamp_seconds{instance="n3"}', values: 0+60x30}
      - {series: 'elastic_etcd_reading_timestamp_seconds{instance="n3"}', values: 0x30}
    promql_expr_test:
      - expr: count by (alertname, instance, code) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="EtcdUrgentRisk", code="disk-nearly-full"}', value: 1}
          - {labels: '{alertname="EtcdRestoreWindowReduced", code="restore-window-shrunk"}', value: 1}
          - {labels: '{alertname="EtcdRestoreWindowReduced", code="restore-window-gaps"}', value: 1}
          - {labels: '{alertname="EtcdReadingsOld", instance="n3"}', value: 1}
