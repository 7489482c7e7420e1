# Alerts for the members of quord. Each cluster needs a job of its own, with "quord" in its name.
# The thresholds are starting points for the default timeouts.
groups:
  - name: quord
    rules:
      - alert: QuordMemberIsDown
        expr: up{job=~".*quord.*", job!~".*-(backup|agent|proxy)"} == 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} does not answer."
          description: >-
            In a cluster of three, one more failure stops all writes. Read the member's log, and start it again. If its data is lost,
            a member with a members file joins again by itself; replace any other with `quordctl member replace`.

      - alert: QuordMemberIsMissing
        expr: |
          max by (job) (sum by (job, instance) (etcd_network_known_peers{job=~".*quord.*"})) > count by (job) (up)
          or absent(up{job=~".*quord.*", job!~".*-(backup|agent|proxy)"})
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: The cluster has members that Prometheus does not scrape.
          description: >-
            A pod that cannot be scheduled is no target, so it never counts as down. Compare `quordctl member list` with the job's
            targets. Start the missing member, add it to the job, or take it out of the cluster.

      - alert: QuordMemberIsDamaged
        expr: quord_member_damaged == 1
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} neither serves nor votes, because {{ $labels.path }} is damaged."
          description: >-
            With a members file it replaces itself, if the others have a leader. Otherwise run `quordctl member replace`.
            `quordctl doctor` gives the next step. A restart does not help. Check the machine's disk.

      # `increase` would miss a new pod whose first sample is already 1.
      - alert: QuordMemberWasRepaired
        expr: quord_member_repairs_total > 0 unless quord_member_repairs_total == quord_member_repairs_total offset 1h
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has replaced its damaged data."
          description: >-
            The member's log names the damaged file. Check the machine's disk. The old data is in member.damaged-* in the
            data directory. Delete it, unless the log says that it may hold the only copy of newer writes.

      - alert: QuordMemberWaits
        expr: quord_members_waiting == 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot follow its members file: {{ $labels.reason }}."
          description: >-
            The cluster is not what the file says, and the member will not guess. Its log and `quordctl doctor` say whom it waits for,
            and what you can do. A restart does not help. Delete no data before you have read that advice.

      # Only the leader has the metric, and a new leader counts from zero.
      - alert: QuordReplicaIsBehind
        expr: max by (job, replica) (quord_replica_lag_seconds) > 30
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "The replica {{ $labels.replica }} is {{ $value | humanizeDuration }} behind."
          description: >-
            It is down, cut off or slow. The voters go on without it, but if their site is lost now, so are the writes of that time.
            Run `quordctl doctor`, and check the replica's disk and the network between the sites.

      - alert: QuordHasNoLeader
        expr: etcd_server_has_leader{job=~".*quord.*"} == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} cannot reach a quorum."
          description: >-
            If all members say so, the cluster is down. Bring the other members or the network back; the cluster then goes on by
            itself. If a majority has lost its data for good, follow docs/guides/recovery.md.

      # A process that is down or empty has no metric for the leader, so the rule above is silent.
      - alert: QuordClusterIsDown
        expr: |
          count by (job) (up{job=~".*quord.*", job!~".*-(backup|agent|proxy)"})
          unless count by (job) (etcd_server_has_leader)
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "No member of {{ $labels.job }} answers with data."
          description: >-
            All members are down, out of Prometheus' reach, or empty and waiting. Their logs and `quordctl doctor` say which. Start
            them with their data; if all of it is lost, follow docs/guides/recovery.md.

      - alert: QuordLeaderKeepsChanging
        expr: increase(etcd_server_leader_changes_seen_total{job=~".*quord.*"}[15m]) > 3
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has seen more than three new leaders in 15 minutes."
          description: >-
            Heartbeats arrive late, and each election interrupts writes. Look for a slow disk, a busy or throttled CPU, or lost
            packets. On a slow network, raise --heartbeat-interval and --election-timeout on all members.

      - alert: QuordHasAnAlarm
        expr: etcd_debugging_server_alarms{job=~".*quord.*"} > 0
        labels: { severity: critical }
        annotations:
          summary: "The cluster has the alarm {{ $labels.alarm_type }}."
          description: >-
            NOSPACE means that the database is full and refuses puts. CORRUPT means that the data of the members differs. Run
            `quordctl doctor`, which prints the steps for both.

      # History does not count where it makes room by itself. In a busy store, the last hour of it can fill the file.
      - alert: QuordIsNearItsQuota
        expr: >-
          (
            (etcd_mvcc_db_total_size_in_use_in_bytes{job=~".*quord.*"} - quord_db_history_bytes and quord_low_space_compaction_enabled == 1)
            or etcd_mvcc_db_total_size_in_bytes{job=~".*quord.*"}
          ) / (etcd_server_quota_backend_bytes > 0) > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has used {{ $value | humanizePercentage }} of its quota."
          description: >-
            The cluster will refuse puts when its keys fill the quota. Run `quordctl usage` to see what takes the space. Then
            delete keys, or raise --quota-backend-bytes.

      - alert: QuordDiskHasStalled
        expr: increase(quord_disk_stalls_total[10m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "A call to the disk of {{ $labels.instance }} took longer than a request may."
          description: >-
            Check the disk and what else uses it; the member's log names the file. The other members serve meanwhile, and this one
            catches up by itself when its disk returns.

      - alert: QuordDiskIsSlow
        expr: histogram_quantile(0.99, rate(etcd_disk_wal_fsync_duration_seconds_bucket{job=~".*quord.*"}[5m])) > 0.128
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "One in a hundred syncs of {{ $labels.instance }} takes over 128 ms."
          description: >-
            Every write waits until a quorum has synced it to disk. Give the member a faster disk, or one that no busy program shares.

      - alert: QuordWritesFail
        expr: increase(etcd_server_proposals_failed_total{job=~".*quord.*"}[5m]) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "Writes through {{ $labels.instance }} keep ending without a result."
          description: >-
            They end by a timeout, or because the leader changes. Run `quordctl doctor` for the leader and the disks, and
            `quordctl top` for too much load.

      - alert: QuordIsShortOfMemory
        expr: increase(quord_requests_shed_total[10m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} refuses requests, because it is near its memory limit."
          description: >-
            Clients get the error "too many requests". Raise the limit, or have clients read large ranges in pages. `quordctl top`
            shows the busy prefixes.

      # A share can stop a user long before the alerts on the quota and the memory fire.
      - alert: QuordRefusesAUser
        expr: sum by (job, resource) (increase(quord_share_refusals_total[10m])) > 0
        labels: { severity: warning }
        annotations:
          summary: "Members refuse a user that has used up its share of {{ $labels.resource }}."
          description: >-
            With --fair-shares, the user that holds the most is refused first, and the others go on. Run `quordctl doctor` as
            root: it names the user and the way out.

      - alert: QuordIsShortOfFiles
        expr: process_open_fds{job=~".*quord.*"} / process_max_fds > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has opened {{ $value | humanizePercentage }} of the files that it may."
          description: >-
            It will soon be unable to accept connections. Find the client that leaks connections, or raise the limit, which is
            LimitNOFILE under systemd.

      # By default, cert-manager renews 30 days ahead. Lower the threshold for certificates that last less than six weeks.
      - alert: QuordCertificateExpires
        expr: quord_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.file }} of {{ $labels.instance }} expires within 14 days, or has expired."
          description: >-
            From then on, no new connection that depends on it can be opened. Renew it with `quordutl certs`, or find out why your
            issuer has not. The member reads the new files without a restart, and logs why if it cannot. For an authority, let members
            and clients trust a new one too, and then replace every certificate that the old one has signed.
