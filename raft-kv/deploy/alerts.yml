# Prometheus alerts for one cluster. Adjust the thresholds to your disks and your load.

groups:
  - name: raft-kv
    rules:
      # `absent` also covers the case where no member responds.
      - alert: RaftKvNoLeader
        expr: absent(etcd_server_has_leader{job="raft-kv"} == 1)
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: No member reports a leader. Bring a majority of the voters back.

      # Only the leader knows which voters lag behind, so use the minimum.
      - alert: RaftKvNoFailureTolerance
        expr: min(raft_kv_failure_tolerance{job="raft-kv"}) < 1
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: The cluster cannot spare a voter. Repair or replace the missing ones.

      - alert: RaftKvMemberDown
        expr: up{job="raft-kv"} == 0 or etcd_server_has_leader{job="raft-kv"} == 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: The member at {{ $labels.instance }} is down or cut off. Read its log.

      # A rolling upgrade of three members changes the leader up to three times.
      - alert: RaftKvFrequentElections
        expr: max(increase(etcd_server_leader_changes_seen_total{job="raft-kv"}[15m])) > 4
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: The leader changes often. Check the network, the disks and the processors.

      - alert: RaftKvSlowDisk
        expr: histogram_quantile(0.99, rate(etcd_disk_wal_fsync_duration_seconds_bucket{job="raft-kv"}[5m])) > 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: Syncs on {{ $labels.instance }} take more than 100 ms. Check its disk.

      - alert: RaftKvSlowRequests
        expr: histogram_quantile(0.99, rate(raft_kv_request_duration_seconds_bucket{job="raft-kv"}[5m])) > 0.5
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: Requests to {{ $labels.instance }} take more than 500 ms. Read their traces.

      # This counts all files: the store with its unused pages, and the log.
      - alert: RaftKvDataGrowing
        expr: >-
          deriv(raft_kv_data_bytes{job="raft-kv"}[2h]) * 86400
          > raft_kv_disk_free_bytes{job="raft-kv"}
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: The data will fill the disk of {{ $labels.instance }} within a day. Check compaction.

      # This is the free space that the manual asks for.
      - alert: RaftKvDiskTooSmall
        expr: >-
          raft_kv_disk_free_bytes{job="raft-kv"}
          < etcd_mvcc_db_total_size_in_bytes{job="raft-kv"}
          + 2 * etcd_mvcc_db_total_size_in_use_in_bytes{job="raft-kv"} + 256 * 2^20
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} may lack the space to receive a snapshot. Free or add space."

      # Members begin to refuse writes at 96 MiB.
      - alert: RaftKvDiskAlmostFull
        expr: raft_kv_disk_free_bytes{job="raft-kv"} < 256 * 2^20
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: The disk of {{ $labels.instance }} has less than 256 MiB left. Free or add space.

      # Without a quota, the metric and the ratio are negative.
      - alert: RaftKvQuotaAlmostReached
        expr: >-
          raft_kv_quota_used_bytes{job="raft-kv"}
          / etcd_server_quota_backend_bytes{job="raft-kv"} > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The store of {{ $labels.instance }} takes over 80% of its quota. Delete keys and compact it.

      - alert: RaftKvNoSpace
        expr: max(etcd_debugging_server_alarms{job="raft-kv", alarm_type="NOSPACE"}) > 0
        labels: { severity: critical }
        annotations:
          summary: The NOSPACE alarm is active, and the cluster refuses puts. Free space, and disarm it.

      - alert: RaftKvCorrupt
        expr: max by (instance) (etcd_debugging_server_alarms{job="raft-kv", alarm_type="CORRUPT"}) > 0
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} reports the CORRUPT alarm. Read its log."

      - alert: RaftKvForkedLog
        expr: raft_kv_forked_peers{job="raft-kv"} > 0
        labels: { severity: critical }
        annotations:
          summary: The log of {{ $labels.instance }} contradicts another member's. Its status says what to do.

      - alert: RaftKvBackgroundWorkFailing
        expr: increase(raft_kv_background_failures_total{job="raft-kv"}[10m]) > 2
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.work }} keeps failing on {{ $labels.instance }}. Read its log."

      - alert: RaftKvBackupFailed
        expr: increase(raft_kv_backup_failures_total{job="raft-kv"}[1h]) > 0
        labels: { severity: warning }
        annotations:
          summary: A backup from {{ $labels.instance }} has failed. Read its log, and take another.

      # The client sees such a backup succeed.
      - alert: RaftKvBackupMayBeStale
        expr: increase(raft_kv_local_backups_total{job="raft-kv"}[1h]) > 0
        labels: { severity: warning }
        annotations:
          summary: A backup from {{ $labels.instance }} may lack writes. Take another from a member that has a leader.

      - alert: RaftKvTooManyConnections
        expr: increase(raft_kv_limit_reached_total{job="raft-kv", limit=~"connections|open_files"}[5m]) > 0
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} accepts no new connections. Find the client that leaks them."

      - alert: RaftKvCertificateExpiring
        expr: >-
          min by (instance) (raft_kv_certificate_expiry_timestamp_seconds{job="raft-kv"}) - time()
          < 30 * 86400
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: The certificate of {{ $labels.instance }} has less than 30 days left. Renew it.
