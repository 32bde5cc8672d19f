# Run with `promtool test rules raft-kv/deploy/alerts.test.yml`.

rule_files: [alerts.yml]

tests:
  - name: no alert fires in a healthy hour, and all fire once everything goes wrong
    interval: 1m
    input_series:
      - series: etcd_server_has_leader{job="raft-kv"}
        values: 1+0x60 0+0x60
      - series: raft_kv_failure_tolerance{job="raft-kv"}
        values: 1+0x60 0+0x60
      - series: etcd_server_leader_changes_seen_total{job="raft-kv"}
        values: 1+0x30 4+0x29 5+1x60
      - series: etcd_disk_wal_fsync_duration_seconds_bucket{job="raft-kv", le="0.064"}
        values: 0+10x60 600+0x60
      - series: etcd_disk_wal_fsync_duration_seconds_bucket{job="raft-kv", le="0.128"}
        values: 0+10x120
      - series: etcd_disk_wal_fsync_duration_seconds_bucket{job="raft-kv", le="+Inf"}
        values: 0+10x120
      - series: raft_kv_request_duration_seconds_bucket{job="raft-kv", le="0.256"}
        values: 0+10x60 600+0x60
      - series: raft_kv_request_duration_seconds_bucket{job="raft-kv", le="0.512"}
        values: 0+10x120
      - series: raft_kv_request_duration_seconds_bucket{job="raft-kv", le="+Inf"}
        values: 0+10x120
      - series: raft_kv_data_bytes{job="raft-kv"}
        values: 1e8+1e3x60 2e8+1e8x60
      - series: etcd_mvcc_db_total_size_in_bytes{job="raft-kv"}
        values: 1e6+1e3x60 1e8+1e8x60
      - series: etcd_mvcc_db_total_size_in_use_in_bytes{job="raft-kv"}
        values: 1e6+0x60 1e8+1e8x60
      - series: raft_kv_quota_used_bytes{job="raft-kv"}
        values: 1e6+0x60 1e8+1e8x60
      - series: etcd_server_quota_backend_bytes{job="raft-kv"}
        values: 2147483648+0x120
      - series: raft_kv_disk_free_bytes{job="raft-kv"}
        values: 6e9+0x60 5.9e9-1e8x57 1e8+0x2
      - series: etcd_debugging_server_alarms{job="raft-kv", alarm_type="NOSPACE"}
        values: 0+0x60 1+0x60
      - series: etcd_debugging_server_alarms{job="raft-kv", alarm_type="CORRUPT"}
        values: 0+0x60 1+0x60
      - series: raft_kv_forked_peers{job="raft-kv"}
        values: 0+0x60 1+0x60
      - series: raft_kv_background_failures_total{job="raft-kv", work="snapshot_send"}
        values: 0+0x30 1+0x29 2+1x60
      - series: raft_kv_backup_failures_total{job="raft-kv"}
        values: 0+0x90 1+0x30
      - series: raft_kv_local_backups_total{job="raft-kv"}
        values: 0+0x90 1+0x30
      - series: raft_kv_limit_reached_total{job="raft-kv", limit="connections"}
        values: 0+0x60 1+6x60
      # The test begins at time 0, so this is 30 days and 90 minutes later.
      - series: raft_kv_certificate_expiry_timestamp_seconds{job="raft-kv"}
        values: 2597400+0x120
    promql_expr_test:
      - expr: count_over_time(ALERTS[1h])
        eval_time: 1h
        exp_samples: []
      - expr: count(ALERTS{alertstate="firing"})
        eval_time: 2h
        exp_samples: [{ value: 18 }]

  - name: a large store needs more free space, with or without a quota
    interval: 1m
    input_series:
      - series: etcd_mvcc_db_total_size_in_bytes{job="raft-kv"}
        values: 4e9+0x10
      - series: etcd_mvcc_db_total_size_in_use_in_bytes{job="raft-kv"}
        values: 3e9+0x10
      - series: raft_kv_quota_used_bytes{job="raft-kv"}
        values: 3e9+0x10
      - series: raft_kv_disk_free_bytes{job="raft-kv"}
        values: 10e9+0x10
      - series: etcd_server_quota_backend_bytes{job="raft-kv"}
        values: -1+0x10
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing", alertname=~".*(Disk|Quota).*"})
        eval_time: 10m
        exp_samples: [{ labels: '{alertname="RaftKvDiskTooSmall"}', value: 1 }]
