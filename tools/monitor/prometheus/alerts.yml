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

      # The cluster may be well. While the monitor cannot see a group, the alerts about that group are silent.
      - alert: MadkvUnseen
        expr: madkv_problem{problem=~"key_refused|unseen|other_cluster"} == 1
        for: 15s
        labels: {severity: page}
        annotations:
          summary: "madkv-monitor cannot see the cluster ({{ $labels.problem }}): check its key and its addresses, then the managers"

      - alert: MadkvNoLeader
        expr: madkv_group_has_leader == 0
        for: 15s
        labels: {severity: page}
        annotations:
          summary: "group {{ $labels.group }} has no leader"

      - alert: MadkvStopped
        expr: madkv_group_stopped == 1
        labels: {severity: page}
        annotations:
          summary: "group {{ $labels.group }} has stopped: a majority is gone"

      - alert: MadkvMajorityAtRisk
        expr: madkv_group_can_lose_replicas == 0 and madkv_group_replicas > 1
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "one more failure stops group {{ $labels.group }}"

      - alert: MadkvReplicaDown
        expr: madkv_up == 0
        for: 1m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.node }} does not answer"

      - alert: MadkvSlowFsync
        expr: histogram_quantile(0.99, rate(madkv_commit_seconds_bucket[5m])) > 0.1
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "1 of 100 commits of {{ $labels.node }} takes longer than 100 ms"

      - alert: MadkvReplicaBehind
        expr: madkv_lag_slots > 1000
        for: 2m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.node }} is {{ $value }} slots behind its group"

      - alert: MadkvDiskNearlyFull
        expr: madkv_disk_free_bytes / madkv_disk_size_bytes < 0.1
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "the disk of {{ $labels.node }} is nearly full"

      - alert: MadkvRoomRunsOut
        expr: madkv_notice{notice="disk_fills"} == 1
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.node }} will soon refuse writes: its disk or its file is nearly full"

      - alert: MadkvDiskFull
        expr: madkv_disk_full == 1
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.node }} refuses writes: no room on its disk"

      - alert: MadkvWritesRefused
        expr: madkv_problem{problem=~"refuses_writes|chain_lost|no_write"} == 1
        for: 15s
        labels: {severity: page}
        annotations:
          summary: "group {{ $labels.group }} takes no writes: `madkv-monitor --once` says what to do"

      - alert: MadkvDiverged
        expr: madkv_problem{problem=~"diverged|outvoted|stranded"} == 1 or madkv_notice{notice="was_diverged"} == 1
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.node }} has or had other data than its group: `madkv-monitor --once` says what to do"

      # All else that makes a cluster unhealthy. The alerts above tell of those that are left out here.
      - alert: MadkvProblem
        expr: madkv_problem{problem!~"key_refused|unseen|other_cluster|stopped|no_leader|silent|stranger|garbled|no_address|disk_full|refuses_writes|chain_lost|no_write|diverged|outvoted|stranded"} == 1
        for: 1m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.group }} {{ $labels.node }}: {{ $labels.problem }}: `madkv-monitor --once` says what to do"

      # For nightly backups. Remove both rules if this cluster needs none.
      - alert: MadkvBackupOld
        expr: madkv_backup_age_seconds > 26 * 3600
        labels: {severity: ticket}
        annotations:
          summary: "the last complete backup is {{ $value | humanizeDuration }} old: read the log of madkv-backup.service"

      - alert: MadkvNoBackup
        expr: madkv_healthy unless madkv_backup_age_seconds
        for: 26h
        labels: {severity: ticket}
        annotations:
          summary: "the managers know of no complete backup: enable madkv-backup.timer on one host"

      - alert: MadkvReplicaSlow
        expr: madkv_notice{notice="slow"} == 1
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.node }} is far slower than its peers: `madkv-monitor --once` says which part"

      - alert: MadkvUpgradeUnfinished
        expr: madkv_notice{notice!~"was_diverged|slow|disk_fills|engine_left"} == 1
        for: 1d
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.group }} {{ $labels.node }}: {{ $labels.notice }}: `madkv-monitor --once` says what to do"

      - alert: MadkvClientsRefused
        expr: increase(madkv_clients_refused_total[15m]) > 0
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.node }} has too few open files for its clients: raise its limit (ulimit -n)"

      - alert: MadkvDamagedRecords
        expr: increase(madkv_damaged_records_total[1h]) > 0
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.node }} found damaged records on its disk"
