# promtool test rules members.test.yaml
# Each case has a moment at which its alert is still silent, and one at which it fires.
rule_files: [members.rules.yaml]
tests:
  - name: a member that is down alerts, and an agent does not
    interval: 1m
    input_series:
      - { series: 'up{job="quord", instance="m1"}', values: 1 0x5 }
      - { series: 'up{job="quord", instance="m2"}', values: 1x6 }
      - { series: 'up{job="quord-agent", instance="a"}', values: 0x6 }
    alert_rule_test:
      - { alertname: QuordMemberIsDown, eval_time: 2m, exp_alerts: [] }
    promql_expr_test:
      - expr: count by (job, instance) (ALERTS{alertname="QuordMemberIsDown", alertstate="firing"})
        eval_time: 3m
        exp_samples: [{ labels: '{job="quord", instance="m1"}', value: 1 }]

  - name: a member that is no target alerts, and a removed one does not
    interval: 1m
    input_series:
      - { series: 'up{job="quord", instance="m1"}', values: 1x30 }
      - { series: 'etcd_network_known_peers{job="quord", instance="m1", Remote="1"}', values: 1x30 }
      - {
          series: 'etcd_network_known_peers{job="quord", instance="m1", Remote="2"}',
          values: 0x14 1x15,
        }
    alert_rule_test:
      - { alertname: QuordMemberIsMissing, eval_time: 24m, exp_alerts: [] }
    promql_expr_test:
      - expr: count by (job, instance) (ALERTS{alertname="QuordMemberIsMissing", alertstate="firing"})
        eval_time: 25m
        exp_samples: [{ labels: '{job="quord"}', value: 1 }]

  - name: a cluster without any target alerts
    interval: 1m
    input_series:
      - { series: 'up{job="quord-backup", instance="b"}', values: 1x10 }
    alert_rule_test:
      - { alertname: QuordMemberIsMissing, eval_time: 9m, exp_alerts: [] }
    promql_expr_test:
      - expr: count by (job, instance) (ALERTS{alertname="QuordMemberIsMissing", alertstate="firing"})
        eval_time: 10m
        exp_samples: [{ labels: "{}", value: 1 }]

  - name: a replica that stays behind alerts, and one that catches up does not
    interval: 1m
    input_series:
      - {
          series: 'quord_replica_lag_seconds{job="quord", instance="m1", replica="d1"}',
          values: 0+60x3,
        }
      - {
          series: 'quord_replica_lag_seconds{job="quord", instance="m1", replica="d2"}',
          values: 0 60 0 0,
        }
    alert_rule_test:
      - { alertname: QuordReplicaIsBehind, eval_time: 2m, exp_alerts: [] }
    promql_expr_test:
      - expr: count by (job, replica) (ALERTS{alertname="QuordReplicaIsBehind", alertstate="firing"})
        eval_time: 3m
        exp_samples: [{ labels: '{job="quord", replica="d1"}', value: 1 }]

  - name: a damaged member alerts at once
    interval: 1m
    input_series:
      - {
          series: 'quord_member_damaged{job="quord", instance="m1", part="log", path="/wal"}',
          values: _ 1,
        }
    alert_rule_test:
      - { alertname: QuordMemberIsDamaged, eval_time: 0m, exp_alerts: [] }
    promql_expr_test:
      - expr: count by (job, instance) (ALERTS{alertname="QuordMemberIsDamaged", alertstate="firing"})
        eval_time: 1m
        exp_samples: [{ labels: '{job="quord", instance="m1"}', value: 1 }]

  - name: a repair alerts for an hour, also if it came before the first scrape
    interval: 1m
    input_series:
      - { series: 'quord_member_repairs_total{job="quord", instance="m1"}', values: 0 1x70 }
      - { series: 'quord_member_repairs_total{job="quord", instance="m2"}', values: _ 1x70 }
    alert_rule_test:
      - { alertname: QuordMemberWasRepaired, eval_time: 0m, exp_alerts: [] }
      - { alertname: QuordMemberWasRepaired, eval_time: 65m, exp_alerts: [] }
    promql_expr_test:
      - expr: count(ALERTS{alertname="QuordMemberWasRepaired", alertstate="firing"})
        eval_time: 55m
        exp_samples: [{ labels: "{}", value: 2 }]

  - name: a member that waits for long alerts
    interval: 1m
    input_series:
      - { series: 'quord_members_waiting{job="quord", instance="m1", reason="any"}', values: 1x10 }
    alert_rule_test:
      - { alertname: QuordMemberWaits, eval_time: 9m, exp_alerts: [] }
    promql_expr_test:
      - expr: count by (job, instance) (ALERTS{alertname="QuordMemberWaits", alertstate="firing"})
        eval_time: 10m
        exp_samples: [{ labels: '{job="quord", instance="m1"}', value: 1 }]

  - name: a member without a leader alerts, and Kubernetes' own etcd does not
    interval: 1m
    input_series:
      - { series: 'etcd_server_has_leader{job="quord", instance="m1"}', values: 0 1 0 0 }
      - { series: 'etcd_server_has_leader{job="etcd", instance="e"}', values: 0x3 }
    alert_rule_test:
      - { alertname: QuordHasNoLeader, eval_time: 2m, exp_alerts: [] }
    promql_expr_test:
      - expr: count by (job, instance) (ALERTS{alertname="QuordHasNoLeader", alertstate="firing"})
        eval_time: 3m
        exp_samples: [{ labels: '{job="quord", instance="m1"}', value: 1 }]

  - name: a cluster whose members are all down or empty alerts, and one that has a member does not
    interval: 1m
    input_series:
      - { series: 'up{job="quord", instance="down"}', values: 0x2 }
      - { series: 'up{job="quord", instance="empty"}', values: 1x2 }
      - { series: 'up{job="quord-b", instance="down"}', values: 0x2 }
      - { series: 'up{job="quord-b", instance="m2"}', values: 1x2 }
      - { series: 'etcd_server_has_leader{job="quord-b", instance="m2"}', values: 1x2 }
      - { series: 'up{job="quord-backup", instance="b"}', values: 1x2 }
    alert_rule_test:
      - { alertname: QuordClusterIsDown, eval_time: 1m, exp_alerts: [] }
    promql_expr_test:
      - expr: count by (job, severity) (ALERTS{alertname="QuordClusterIsDown", alertstate="firing"})
        eval_time: 2m
        exp_samples: [{ labels: '{job="quord", severity="critical"}', value: 1 }]

  - name: many elections alert, and two do not
    interval: 1m
    input_series:
      - {
          series: 'etcd_server_leader_changes_seen_total{job="quord", instance="m1"}',
          values: 1+1x20,
        }
      - {
          series: 'etcd_server_leader_changes_seen_total{job="quord", instance="m2"}',
          values: 1x9 2 3x9,
        }
    alert_rule_test:
      - { alertname: QuordLeaderKeepsChanging, eval_time: 5m, exp_alerts: [] }
    promql_expr_test:
      - expr: count by (job, instance) (ALERTS{alertname="QuordLeaderKeepsChanging", alertstate="firing"})
        eval_time: 20m
        exp_samples: [{ labels: '{job="quord", instance="m1"}', value: 1 }]

  - name: an alarm alerts at once
    interval: 1m
    input_series:
      - {
          series: 'etcd_debugging_server_alarms{job="quord", instance="m1", alarm_type="NOSPACE"}',
          values: 0 1,
        }
    alert_rule_test:
      - { alertname: QuordHasAnAlarm, eval_time: 0m, exp_alerts: [] }
    promql_expr_test:
      - expr: count by (job, instance) (ALERTS{alertname="QuordHasAnAlarm", alertstate="firing"})
        eval_time: 1m
        exp_samples: [{ labels: '{job="quord", instance="m1"}', value: 1 }]

  - name: a database near its quota alerts, and one without a quota does not
    interval: 1m
    input_series:
      - {
          series: 'etcd_mvcc_db_total_size_in_bytes{job="quord", instance="m1"}',
          values: 79x9 81x5,
        }
      - { series: 'etcd_server_quota_backend_bytes{job="quord", instance="m1"}', values: 100x15 }
      - { series: 'etcd_mvcc_db_total_size_in_bytes{job="quord", instance="m2"}', values: 81x15 }
      - { series: 'etcd_server_quota_backend_bytes{job="quord", instance="m2"}', values: 0x15 }
    alert_rule_test:
      - { alertname: QuordIsNearItsQuota, eval_time: 14m, exp_alerts: [] }
    promql_expr_test:
      - expr: count by (job, instance) (ALERTS{alertname="QuordIsNearItsQuota", alertstate="firing"})
        eval_time: 15m
        exp_samples: [{ labels: '{job="quord", instance="m1"}', value: 1 }]

  - name: history counts toward the quota only where it does not make room
    interval: 1m
    input_series:
      - { series: 'etcd_server_quota_backend_bytes{job="quord", instance="busy"}', values: 100x9 }
      - { series: 'etcd_mvcc_db_total_size_in_bytes{job="quord", instance="busy"}', values: 98x9 }
      - {
          series: 'etcd_mvcc_db_total_size_in_use_in_bytes{job="quord", instance="busy"}',
          values: 95x9,
        }
      - { series: 'quord_db_history_bytes{job="quord", instance="busy"}', values: 60x9 }
      - { series: 'quord_low_space_compaction_enabled{job="quord", instance="busy"}', values: 1x9 }
      - { series: 'etcd_server_quota_backend_bytes{job="quord", instance="full"}', values: 100x9 }
      - { series: 'etcd_mvcc_db_total_size_in_bytes{job="quord", instance="full"}', values: 98x9 }
      - {
          series: 'etcd_mvcc_db_total_size_in_use_in_bytes{job="quord", instance="full"}',
          values: 95x9,
        }
      - { series: 'quord_db_history_bytes{job="quord", instance="full"}', values: 10x9 }
      - { series: 'quord_low_space_compaction_enabled{job="quord", instance="full"}', values: 1x9 }
      - { series: 'etcd_server_quota_backend_bytes{job="quord", instance="strict"}', values: 100x9 }
      - { series: 'etcd_mvcc_db_total_size_in_bytes{job="quord", instance="strict"}', values: 98x9 }
      - {
          series: 'etcd_mvcc_db_total_size_in_use_in_bytes{job="quord", instance="strict"}',
          values: 95x9,
        }
      - { series: 'quord_db_history_bytes{job="quord", instance="strict"}', values: 60x9 }
      - {
          series: 'quord_low_space_compaction_enabled{job="quord", instance="strict"}',
          values: 0x9,
        }
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="QuordIsNearItsQuota", alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - { labels: '{instance="full"}', value: 1 }
          - { labels: '{instance="strict"}', value: 1 }

  - name: a new stall alerts, and an old one does not
    interval: 1m
    input_series:
      - { series: 'quord_disk_stalls_total{job="quord", instance="m1"}', values: 1x4 2 }
    alert_rule_test:
      - { alertname: QuordDiskHasStalled, eval_time: 4m, exp_alerts: [] }
    promql_expr_test:
      - expr: count by (job, instance) (ALERTS{alertname="QuordDiskHasStalled", alertstate="firing"})
        eval_time: 5m
        exp_samples: [{ labels: '{job="quord", instance="m1"}', value: 1 }]

  - name: two slow syncs in a hundred alert
    interval: 1m
    input_series:
      - {
          series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="quord", instance="m1", le="0.128"}',
          values: 0+98x15,
        }
      - {
          series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="quord", instance="m1", le="0.256"}',
          values: 0+100x15,
        }
      - {
          series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="quord", instance="m1", le="+Inf"}',
          values: 0+100x15,
        }
      - {
          series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="quord", instance="m2", le="0.128"}',
          values: 0+100x15,
        }
      - {
          series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="quord", instance="m2", le="+Inf"}',
          values: 0+100x15,
        }
    alert_rule_test:
      - { alertname: QuordDiskIsSlow, eval_time: 9m, exp_alerts: [] }
    promql_expr_test:
      - expr: count by (job, instance) (ALERTS{alertname="QuordDiskIsSlow", alertstate="firing"})
        eval_time: 15m
        exp_samples: [{ labels: '{job="quord", instance="m1"}', value: 1 }]

  - name: writes that keep failing alert, and one burst does not
    interval: 1m
    input_series:
      - { series: 'etcd_server_proposals_failed_total{job="quord", instance="m1"}', values: 0+1x20 }
      - {
          series: 'etcd_server_proposals_failed_total{job="quord", instance="m2"}',
          values: 0 50x19,
        }
    alert_rule_test:
      - { alertname: QuordWritesFail, eval_time: 14m, exp_alerts: [] }
    promql_expr_test:
      - expr: count by (job, instance) (ALERTS{alertname="QuordWritesFail", alertstate="firing"})
        eval_time: 20m
        exp_samples: [{ labels: '{job="quord", instance="m1"}', value: 1 }]

  - name: a refused request alerts
    interval: 1m
    input_series:
      - { series: 'quord_requests_shed_total{job="quord", instance="m1"}', values: 0x4 1 }
    alert_rule_test:
      - { alertname: QuordIsShortOfMemory, eval_time: 4m, exp_alerts: [] }
    promql_expr_test:
      - expr: count by (job, instance) (ALERTS{alertname="QuordIsShortOfMemory", alertstate="firing"})
        eval_time: 5m
        exp_samples: [{ labels: '{job="quord", instance="m1"}', value: 1 }]

  - name: a user's first refusal alerts
    interval: 1m
    input_series:
      - series: 'quord_share_refusals_total{job="quord", instance="m1", resource="space"}'
        values: 0x4 1
      - series: 'quord_share_refusals_total{job="quord", instance="m1", resource="lists"}'
        values: 0x5
    alert_rule_test:
      - { alertname: QuordRefusesAUser, eval_time: 4m, exp_alerts: [] }
    promql_expr_test:
      - expr: count by (resource) (ALERTS{alertname="QuordRefusesAUser", alertstate="firing"})
        eval_time: 5m
        exp_samples: [{ labels: '{resource="space"}', value: 1 }]

  - name: too many open files alert
    interval: 1m
    input_series:
      - { series: 'process_open_fds{job="quord", instance="m1"}', values: 79x9 81x5 }
      - { series: 'process_max_fds{job="quord", instance="m1"}', values: 100x15 }
    alert_rule_test:
      - { alertname: QuordIsShortOfFiles, eval_time: 14m, exp_alerts: [] }
    promql_expr_test:
      - expr: count by (job, instance) (ALERTS{alertname="QuordIsShortOfFiles", alertstate="firing"})
        eval_time: 15m
        exp_samples: [{ labels: '{job="quord", instance="m1"}', value: 1 }]

  - name: a certificate alerts 14 days ahead and after its end, but not after a renewal
    interval: 1m
    input_series:
      - { series: 'quord_certificate_expiry_timestamp_seconds{file="due"}', values: 1209630x20 }
      - { series: 'quord_certificate_expiry_timestamp_seconds{file="over"}', values: 60x20 }
      - {
          series: 'quord_certificate_expiry_timestamp_seconds{file="renewed"}',
          values: 60x14 1300000x5,
        }
    alert_rule_test:
      - { alertname: QuordCertificateExpires, eval_time: 9m, exp_alerts: [] }
    promql_expr_test:
      - expr: count by (file) (ALERTS{alertname="QuordCertificateExpires", alertstate="firing"})
        eval_time: 20m
        exp_samples: [{ labels: '{file="due"}', value: 1 }, { labels: '{file="over"}', value: 1 }]
