# promtool test rules backup.test.yaml
# Each case has a moment at which its alert is still silent, and one at which it fires.
rule_files: [backup.rules.yaml]
tests:
  - name: an age above the limit alerts
    interval: 1m
    input_series:
      - {
          series: 'quord_backup_age_seconds{job="quord-backup", instance="b"}',
          values: 1x9 120+60x5,
        }
      - {
          series: 'quord_backup_age_limit_seconds{job="quord-backup", instance="b"}',
          values: 61x15,
        }
    alert_rule_test:
      - { alertname: QuordBackupIsOld, eval_time: 14m, exp_alerts: [] }
    promql_expr_test:
      - expr: count by (job, instance) (ALERTS{alertname="QuordBackupIsOld", alertstate="firing"})
        eval_time: 15m
        exp_samples: [{ labels: '{job="quord-backup", instance="b"}', value: 1 }]

  - name: a backup that has ended alerts
    interval: 1m
    input_series:
      - { series: 'quord_backup_age_seconds{job="quord-backup", instance="b"}', values: 1x9 stale }
    alert_rule_test:
      - { alertname: QuordBackupIsMissing, eval_time: 14m, exp_alerts: [] }
    promql_expr_test:
      - expr: count by (job, instance) (ALERTS{alertname="QuordBackupIsMissing", alertstate="firing"})
        eval_time: 15m
        exp_samples: [{ labels: "{}", value: 1 }]

  - name: failures alert if they go on
    interval: 1m
    input_series:
      - { series: 'quord_backup_failures_total{job="quord-backup", instance="b"}', values: 0+1x35 }
    alert_rule_test:
      - { alertname: QuordBackupKeepsFailing, eval_time: 29m, exp_alerts: [] }
    promql_expr_test:
      - expr: count by (job, instance) (ALERTS{alertname="QuordBackupKeepsFailing", alertstate="firing"})
        eval_time: 35m
        exp_samples: [{ labels: '{job="quord-backup", instance="b"}', value: 1 }]

  - name: a backup that cannot be restored alerts, and a first snapshot has time
    interval: 1m
    input_series:
      - { series: 'quord_backup_restorable{job="quord-backup", instance="b"}', values: 0x8 1 0x10 }
    alert_rule_test:
      - { alertname: QuordBackupIsNotRestorable, eval_time: 19m, exp_alerts: [] }
    promql_expr_test:
      - expr: count by (job, instance) (ALERTS{alertname="QuordBackupIsNotRestorable", alertstate="firing"})
        eval_time: 20m
        exp_samples: [{ labels: '{job="quord-backup", instance="b"}', value: 1 }]

  - name: a loss alerts at once
    interval: 1m
    input_series:
      - { series: 'quord_backup_losses_total{job="quord-backup", instance="b"}', values: 0x4 1 }
    alert_rule_test:
      - { alertname: QuordBackupHasLostObjects, eval_time: 4m, exp_alerts: [] }
    promql_expr_test:
      - expr: count by (job, instance) (ALERTS{alertname="QuordBackupHasLostObjects", alertstate="firing"})
        eval_time: 5m
        exp_samples: [{ labels: '{job="quord-backup", instance="b"}', value: 1 }]

  - name: a shared destination alerts at once
    interval: 1m
    input_series:
      - { series: 'quord_backup_destination_shared{job="quord-backup", instance="b"}', values: 0 1 }
    alert_rule_test:
      - { alertname: QuordBackupDestinationIsShared, eval_time: 0m, exp_alerts: [] }
    promql_expr_test:
      - expr: count by (job, instance) (ALERTS{alertname="QuordBackupDestinationIsShared", alertstate="firing"})
        eval_time: 1m
        exp_samples: [{ labels: '{job="quord-backup", instance="b"}', value: 1 }]
