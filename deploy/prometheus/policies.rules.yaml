# Alerts for policies. They are silent in a cluster that has none.
# All members count the same prefixes, so there is one alert for a policy, and not one for each member.
groups:
  - name: quord-policies
    rules:
      - alert: QuordPrefixIsNearItsBytes
        expr: max by (job, policy) (quord_policy_stored_bytes / (quord_policy_max_bytes > 0)) > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The prefix of the policy {{ $labels.policy }} has {{ $value | humanizePercentage }} of its maxBytes."
          description: >-
            At the limit its writes are refused, unless the policy has mode: warn. `quordctl usage` shows what fills it. Old values
            count, so deleting helps only after a compaction. Raise the limit, or roll back what you want back and then compact.

      - alert: QuordPrefixIsNearItsKeys
        expr: max by (job, policy) (quord_policy_keys / (quord_policy_max_keys > 0)) > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The prefix of the policy {{ $labels.policy }} has {{ $value | humanizePercentage }} of its maxKeys."
          description: >-
            At the limit new keys are refused, also those of locks, unless the policy has mode: warn. `quordctl usage` shows where
            the keys are. Delete some, or raise the limit with `quordctl policy set`.

      # One refusal is a policy at work. The alert needs refusals that go on.
      - alert: QuordPolicyKeepsRefusing
        expr: sum by (job, policy, rule) (increase(quord_policy_violations_total{mode="enforce"}[5m])) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The policy {{ $labels.policy }} keeps refusing requests by its rule {{ $labels.rule }}."
          description: >-
            Some program cannot write. `quordctl top` names the clients, and their errors give the figure and the way out. Fix the
            program, or change the rule with `quordctl policy set`.

      - alert: QuordPolicyIsBroken
        expr: max by (job, policy) (quord_policy_problems) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "A member does not understand all of the policy {{ $labels.policy }}."
          description: >-
            It was written through etcd or another version of quord, and is enforced in part or not at all. `quordctl doctor` names
            the problems. Write it again with `quordctl policy set`, or delete it.

      - alert: QuordAuditDropsLines
        expr: increase(quord_audit_dropped_total[10m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has dropped lines of its audit log."
          description: >-
            The member serves on, but these calls are recorded nowhere. Check the disk or the reader that takes the lines. If it is
            only too slow, change `audit: all` to `audit: writes`, or audit a narrower prefix.
