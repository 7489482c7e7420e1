# Alerts for `quord backup --metrics-addr HOST:PORT`.
groups:
  - name: quord-backup
    rules:
      - alert: QuordBackupIsOld
        expr: quord_backup_age_seconds > quord_backup_age_limit_seconds
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "The backup {{ $labels.job }} lacks the writes of the last {{ $value | humanizeDuration }}."
          description: >-
            The process cannot read from the cluster, or cannot write to the destination; its /health and its log say which. Fix
            that, and it catches up by itself. An idle cluster does not raise this alert.

      # With several clusters, repeat this rule for each, with its job.
      - alert: QuordBackupIsMissing
        expr: absent(quord_backup_age_seconds)
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: No backup runs, or Prometheus does not scrape it.
          description: >-
            Members make no backup by themselves. Start `quord backup` with --metrics-addr. If it ends at once, its log names the
            reason, such as a destination that belongs to another cluster.

      - alert: QuordBackupKeepsFailing
        expr: increase(quord_backup_failures_total[10m]) > 0
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: "Uploads, snapshots or checks of the backup {{ $labels.job }} keep failing."
          description: >-
            The log of changes may still be stored, but a restore takes longer with each snapshot that is missed. Read the warnings
            of the process. A common cause is too little space for a snapshot in --temp-dir.

      - alert: QuordBackupIsNotRestorable
        expr: quord_backup_restorable == 0
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: "The latest state cannot be restored from the backup {{ $labels.job }}."
          description: >-
            The destination does not answer, or lacks an object, and no new snapshot has repaired that. Read /health for the cause.
            Until it is fixed, save a copy with `quordctl snapshot save`.

      - alert: QuordBackupHasLostObjects
        expr: increase(quord_backup_losses_total[1h]) > 0
        labels: { severity: warning }
        annotations:
          summary: "The destination of the backup {{ $labels.job }} has lost an object."
          description: >-
            The process stores a new snapshot by itself, but earlier moments may be lost; `quordutl backup verify` tells which. Find
            out what deleted the object, for example a lifecycle rule of the bucket.

      - alert: QuordBackupDestinationIsShared
        expr: quord_backup_destination_shared == 1
        labels: { severity: warning }
        annotations:
          summary: "The destination of the backup {{ $labels.job }} has backups of unrelated clusters."
          description: >-
            Two servers with the same cluster id write there, or the cluster has lost its data and begun empty. `quordutl backup list`
            shows the timelines of each, and a restore needs --timeline. Give each cluster a destination of its own.
