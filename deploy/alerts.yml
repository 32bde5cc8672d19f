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

      - alert: RaftKvDataGrowing
        expr: >-
          deriv(etcd_mvcc_db_total_size_in_use_in_bytes{job="raft-kv"}[2h]) * 86400
          > raft_kv_disk_free_bytes{job="raft-kv"}
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: The data will fill the disk of {{ $labels.instance }} within a day. Check compaction.

      - alert: RaftKvDiskAlmostFull
        expr: raft_kv_disk_free_bytes{job="raft-kv"} < 2^30
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: The disk of {{ $labels.instance }} has less than 1 GiB left. Free or add space.

      - alert: RaftKvCertificateExpiring
        expr: >-
          min by (instance) (raft_kv_certificate_expiry_timestamp_seconds{job="raft-kv"}) - time()
          < 30 * 86400
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: The certificate of {{ $labels.instance }} has less than 30 days left. Renew it.
