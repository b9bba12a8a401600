# Alert rules for the metrics of madkv-monitor --prometheus.
groups:
  - name: madkv
    rules:
      - alert: MadkvMonitorGone
        expr: up{job="madkv"} == 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "madkv-monitor does not answer: the cluster is not watched"
          runbook_url: "file:///usr/share/doc/madkv/tools/docs/runbook.md#monitor_gone"

      # The cluster may be well. While the monitor cannot see a group, the alerts about that group are silent.
      - alert: MadkvUnseen
        expr: madkv_problem{problem=~"key_refused|unseen|other_cluster"} == 1
        for: 15s
        labels: {severity: page}
        annotations:
          summary: "madkv-monitor cannot see the cluster ({{ $labels.problem }}): check its key file and its addresses, then the managers"
          runbook_url: "file:///usr/share/doc/madkv/tools/docs/runbook.md#{{ $labels.problem }}"

      - alert: MadkvNoLeader
        expr: madkv_group_has_leader == 0
        for: 15s
        labels: {severity: page}
        annotations:
          summary: "group {{ $labels.group }} has no leader"
          runbook_url: "file:///usr/share/doc/madkv/tools/docs/runbook.md#no_leader"

      - alert: MadkvStopped
        expr: madkv_group_stopped == 1
        labels: {severity: page}
        annotations:
          summary: "group {{ $labels.group }} has stopped: a majority is gone"
          runbook_url: "file:///usr/share/doc/madkv/tools/docs/runbook.md#stopped"

      - alert: MadkvMajorityAtRisk
        expr: madkv_group_can_lose_replicas == 0 and madkv_group_replicas > 1
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "one more failure stops group {{ $labels.group }}"
          runbook_url: "file:///usr/share/doc/madkv/tools/docs/runbook.md#majority_at_risk"

      - alert: MadkvReplicaDown
        expr: madkv_up == 0
        for: 1m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.node }} does not answer"
          runbook_url: "file:///usr/share/doc/madkv/tools/docs/runbook.md#silent"

      - alert: MadkvSlowFsync
        expr: histogram_quantile(0.99, rate(madkv_commit_seconds_bucket[5m])) > 0.1
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "1 of 100 commits of {{ $labels.node }} takes longer than 100 ms"
          runbook_url: "file:///usr/share/doc/madkv/tools/docs/runbook.md#disk_stalls"

      - alert: MadkvReplicaBehind
        expr: madkv_lag_slots > 1000
        for: 2m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.node }} is {{ $value }} slots behind its group"
          runbook_url: "file:///usr/share/doc/madkv/tools/docs/runbook.md#behind"

      - alert: MadkvDiskNearlyFull
        expr: madkv_disk_free_bytes / madkv_disk_size_bytes < 0.1
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "the disk of {{ $labels.node }} is nearly full"
          runbook_url: "file:///usr/share/doc/madkv/tools/docs/runbook.md#disk_fills"

      - alert: MadkvRoomRunsOut
        expr: madkv_notice{notice="disk_fills"} == 1
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.node }} will soon refuse writes: its disk or its file is nearly full"
          runbook_url: "file:///usr/share/doc/madkv/tools/docs/runbook.md#disk_fills"

      - alert: MadkvDiskFull
        expr: madkv_disk_full == 1
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.node }} refuses writes: no room on its disk"
          runbook_url: "file:///usr/share/doc/madkv/tools/docs/runbook.md#disk_full"

      - alert: MadkvWritesRefused
        expr: madkv_problem{problem=~"refuses_writes|chain_lost|chain_damaged|no_write"} == 1
        for: 15s
        labels: {severity: page}
        annotations:
          summary: "group {{ $labels.group }} takes no writes"
          runbook_url: "file:///usr/share/doc/madkv/tools/docs/runbook.md#{{ $labels.problem }}"

      - alert: MadkvDiverged
        expr: madkv_problem{problem=~"diverged|outvoted|stranded"} == 1 or madkv_notice{notice="was_diverged"} == 1
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.node }} has or had other data than its group"
          runbook_url: "file:///usr/share/doc/madkv/tools/docs/runbook.md#{{ $labels.problem }}{{ $labels.notice }}"

      # All else that makes a cluster unhealthy. The alerts above tell of those that are left out here.
      - alert: MadkvProblem
        expr: madkv_problem{problem!~"key_refused|unseen|other_cluster|stopped|no_leader|silent|stranger|garbled|no_address|disk_full|refuses_writes|chain_lost|chain_damaged|no_write|diverged|outvoted|stranded"} == 1
        for: 1m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.group }} {{ $labels.node }}: {{ $labels.problem }}"
          runbook_url: "file:///usr/share/doc/madkv/tools/docs/runbook.md#{{ $labels.problem }}"

      # For nightly backups. Remove both rules if this cluster needs none.
      - alert: MadkvBackupOld
        expr: madkv_backup_age_seconds > 26 * 3600
        labels: {severity: ticket}
        annotations:
          summary: "the last complete backup is {{ $value | humanizeDuration }} old: read the log of madkv-backup.service"
          runbook_url: "file:///usr/share/doc/madkv/tools/docs/runbook.md#backup_old"

      - alert: MadkvNoBackup
        expr: madkv_healthy unless madkv_backup_age_seconds
        for: 26h
        labels: {severity: ticket}
        annotations:
          summary: "the managers know of no complete backup: enable madkv-backup.timer on one host"
          runbook_url: "file:///usr/share/doc/madkv/tools/docs/runbook.md#backup_old"

      # For `backup --follow`. Servers that restart forget a backup that has died, hence the second half.
      - alert: MadkvBackupLags
        expr: madkv_backup_lag_seconds > 120 or (max_over_time(madkv_backup_lag_seconds[1d]) unless madkv_backup_lag_seconds)
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "the latest changes cannot be restored: read the log of madkv-follow.service"
          runbook_url: "file:///usr/share/doc/madkv/tools/docs/runbook.md#backup_lags"

      - alert: MadkvBackupAtRisk
        expr: madkv_backup_problem == 1
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "the backup that follows the cluster reports {{ $labels.problem }}: read the log of madkv-follow.service"
          runbook_url: "file:///usr/share/doc/madkv/tools/docs/runbook.md#backup_at_risk"

      - alert: MadkvReplicaSlow
        expr: madkv_notice{notice="slow"} == 1
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.node }} is far slower than its peers: `madkv-monitor --once` says which part"
          runbook_url: "file:///usr/share/doc/madkv/tools/docs/runbook.md#slow"

      - alert: MadkvOverloaded
        expr: madkv_notice{notice="overloaded"} == 1
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.node }} gets more calls than it can do, so they wait for their turn"
          runbook_url: "file:///usr/share/doc/madkv/tools/docs/runbook.md#overloaded"

      - alert: MadkvUpgradeUnfinished
        expr: madkv_notice{notice!~"was_diverged|slow|overloaded|disk_fills|engine_left|way_back_open"} == 1
        for: 1d
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.group }} {{ $labels.node }}: {{ $labels.notice }}"
          runbook_url: "file:///usr/share/doc/madkv/tools/docs/runbook.md#{{ $labels.notice }}"

      - alert: MadkvClientsRefused
        expr: increase(madkv_clients_refused_total[15m]) > 0
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.node }} has too few open files for its clients: raise its limit (ulimit -n)"
          runbook_url: "file:///usr/share/doc/madkv/tools/docs/runbook.md#clients_refused"

      - alert: MadkvDamagedRecords
        expr: increase(madkv_damaged_records_total[1h]) > 0
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.node }} found damaged records on its disk"
          runbook_url: "file:///usr/share/doc/madkv/tools/docs/runbook.md#damaged"
