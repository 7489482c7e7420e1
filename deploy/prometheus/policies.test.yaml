# promtool test rules policies.test.yaml
# Each case has a moment at which its alert is still silent, and one at which it fires.
rule_files: [policies.rules.yaml]
tests:
  - name: a prefix near its bytes alerts once for all members
    interval: 1m
    input_series:
      - series: 'quord_policy_stored_bytes{job="quord", instance="m1", policy="shop"}'
        values: 80 81x6
      - series: 'quord_policy_max_bytes{job="quord", instance="m1", policy="shop"}'
        values: 100x7
      - series: 'quord_policy_stored_bytes{job="quord", instance="m2", policy="shop"}'
        values: 80 81x6
      - series: 'quord_policy_max_bytes{job="quord", instance="m2", policy="shop"}'
        values: 100x7
    alert_rule_test:
      - { alertname: QuordPrefixIsNearItsBytes, eval_time: 5m, exp_alerts: [] }
    promql_expr_test:
      - expr: count by (policy) (ALERTS{alertname="QuordPrefixIsNearItsBytes", alertstate="firing"})
        eval_time: 6m
        exp_samples: [{ labels: '{policy="shop"}', value: 1 }]

  - name: a prefix near its keys alerts, and one that is closed on purpose does not
    interval: 1m
    input_series:
      - series: 'quord_policy_keys{job="quord", instance="m1", policy="shop"}'
        values: 9x6
      - series: 'quord_policy_max_keys{job="quord", instance="m1", policy="shop"}'
        values: 10x6
      - series: 'quord_policy_keys{job="quord", instance="m1", policy="closed"}'
        values: 9x6
      - series: 'quord_policy_max_keys{job="quord", instance="m1", policy="closed"}'
        values: 0x6
    alert_rule_test:
      - { alertname: QuordPrefixIsNearItsKeys, eval_time: 4m, exp_alerts: [] }
    promql_expr_test:
      - expr: count by (policy) (ALERTS{alertname="QuordPrefixIsNearItsKeys", alertstate="firing"})
        eval_time: 5m
        exp_samples: [{ labels: '{policy="shop"}', value: 1 }]

  - name: refusals that go on alert, and one refusal or warnings do not
    interval: 1m
    input_series:
      - series: 'quord_policy_violations_total{job="quord", instance="m1", policy="shop", rule="schema", mode="enforce"}'
        values: 0+1x15
      - series: 'quord_policy_violations_total{job="quord", instance="m1", policy="once", rule="schema", mode="enforce"}'
        values: 0 1x14
      - series: 'quord_policy_violations_total{job="quord", instance="m1", policy="new", rule="schema", mode="warn"}'
        values: 0+1x15
    alert_rule_test:
      - { alertname: QuordPolicyKeepsRefusing, eval_time: 10m, exp_alerts: [] }
    promql_expr_test:
      - expr: count by (policy) (ALERTS{alertname="QuordPolicyKeepsRefusing", alertstate="firing"})
        eval_time: 11m
        exp_samples: [{ labels: '{policy="shop"}', value: 1 }]

  - name: a policy with problems alerts
    interval: 1m
    input_series:
      - series: 'quord_policy_problems{job="quord", instance="m1", policy="shop"}'
        values: 1x6
      - series: 'quord_policy_problems{job="quord", instance="m1", policy="fine"}'
        values: 0x6
    alert_rule_test:
      - { alertname: QuordPolicyIsBroken, eval_time: 4m, exp_alerts: [] }
    promql_expr_test:
      - expr: count by (policy) (ALERTS{alertname="QuordPolicyIsBroken", alertstate="firing"})
        eval_time: 5m
        exp_samples: [{ labels: '{policy="shop"}', value: 1 }]

  - name: a dropped line of the audit log alerts
    interval: 1m
    input_series:
      - series: 'quord_audit_dropped_total{job="quord", instance="m1"}'
        values: 0x2 1x3
    alert_rule_test:
      - { alertname: QuordAuditDropsLines, eval_time: 2m, exp_alerts: [] }
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="QuordAuditDropsLines", alertstate="firing"})
        eval_time: 3m
        exp_samples: [{ labels: '{instance="m1"}', value: 1 }]
