# Tests when each alert fires: `promtool test rules operator/alerts.promtool.yaml`.
# Each group shows the state before and after, and that no other alert fires.
rule_files: [../charts/rdb/files/alerts.yaml]
evaluation_interval: 1m
tests:
  - name: RDbDataLost
    interval: 1m
    input_series:
      - {series: 'rdb_operator_leader{pod="operator"}', values: '1x200'}
      - {series: 'rdb_operator_shard_losses{cluster="demo"}', values: '0x20 3x40'}
      - {series: 'rdb_operator_shard_losses{cluster="demo",pod="new"}', values: '_x40 3x40'}
    promql_expr_test:
      - {expr: 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: 20m}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 22m
        exp_samples: [{labels: '{alertname="RDbDataLost"}', value: 1}]
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 42m
        exp_samples: [{labels: '{alertname="RDbDataLost"}', value: 1}]
      - {expr: 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: 55m}
  - name: RDbUnavailable
    interval: 1m
    input_series:
      - {series: 'rdb_operator_leader{pod="operator"}', values: '1x200'}
      - {series: 'rdb_operator_condition{cluster="demo",type="Available",reason="Creating"}', values: '0x10 _x50'}
      - {series: 'rdb_operator_condition{cluster="demo",type="Available",reason="ShardsWithoutLeader"}', values: '_x10 0x2 stale'}
      - {series: 'rdb_operator_condition{cluster="demo",type="Available",reason="NotEnoughInSync"}', values: '_x13 0x50'}
    promql_expr_test:
      - {expr: 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: 10m}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 13m
        exp_samples: [{labels: '{alertname="RDbUnavailable"}', value: 1}]
  - name: RDbMemoryFull
    interval: 1m
    input_series:
      - {series: 'rdb_operator_leader{pod="operator"}', values: '1x200'}
      - {series: 'rdb_memory_bytes{pod="demo-0",kind="used"}', values: '10x10 96x50'}
      - {series: 'rdb_memory_bytes{pod="demo-0",kind="writable"}', values: '100x60'}
      - {series: 'rdb_evicts_keys{pod="demo-0"}', values: '0x60'}
    promql_expr_test:
      - {expr: 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: 10m}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 13m
        exp_samples: [{labels: '{alertname="RDbMemoryFull"}', value: 1}]
  - name: RDbMemoryLow
    interval: 1m
    input_series:
      - {series: 'rdb_operator_leader{pod="operator"}', values: '1x200'}
      - {series: 'rdb_memory_bytes{pod="demo-0",kind="used"}', values: '86x60'}
      - {series: 'rdb_memory_bytes{pod="demo-0",kind="writable"}', values: '100x60'}
      - {series: 'rdb_evicts_keys{pod="demo-0"}', values: '0x60'}
    promql_expr_test:
      - {expr: 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: 4m}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples: [{labels: '{alertname="RDbMemoryLow"}', value: 1}]
  - name: RDbCopiesMissing
    interval: 1m
    input_series:
      - {series: 'rdb_operator_leader{pod="operator"}', values: '1x200'}
      - {series: 'rdb_operator_condition{cluster="demo",type="InSync",reason="ReplicasOutOfSync"}', values: '0x60'}
    promql_expr_test:
      - {expr: 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: 14m}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 16m
        exp_samples: [{labels: '{alertname="RDbCopiesMissing"}', value: 1}]
  - name: RDbFrequentFailovers
    interval: 1m
    input_series:
      - {series: 'rdb_operator_leader{pod="operator"}', values: '1x200'}
      - {series: 'rdb_failovers_total{pod="demo-0",cause="Campaign"}', values: '0x5 4x5 8x5 12x5 16x60'}
    promql_expr_test:
      - {expr: 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: 20m}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 26m
        exp_samples: [{labels: '{alertname="RDbFrequentFailovers"}', value: 1}]
  - name: RDbBackupMissing
    interval: 1m
    input_series:
      - {series: 'rdb_operator_leader{pod="operator"}', values: '1x200'}
      - {series: 'rdb_operator_backup_deadline_timestamp_seconds{cluster="demo",backup="nightly"}', values: '1200x60'}
    promql_expr_test:
      - {expr: 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: 24m}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 27m
        exp_samples: [{labels: '{alertname="RDbBackupMissing"}', value: 1}]
  - name: RDbConnectionsRefused
    interval: 1m
    input_series:
      - {series: 'rdb_operator_leader{pod="operator"}', values: '1x200'}
      - {series: 'rdb_connections_refused_total{pod="demo-0"}', values: '0+2x60'}
    promql_expr_test:
      - {expr: 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: 4m}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 8m
        exp_samples: [{labels: '{alertname="RDbConnectionsRefused"}', value: 1}]
  - name: RDbConnectionsHigh
    interval: 1m
    input_series:
      - {series: 'rdb_operator_leader{pod="operator"}', values: '1x200'}
      - {series: 'rdb_connections{pod="demo-0",protocol="resp"}', values: '8900x20 9500x40'}
      - {series: 'rdb_connections_max{pod="demo-0"}', values: '10000x60'}
    promql_expr_test:
      - {expr: 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: 24m}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 28m
        exp_samples: [{labels: '{alertname="RDbConnectionsHigh"}', value: 1}]
  - name: RDbCertificateExpires
    interval: 1m
    input_series:
      - {series: 'rdb_operator_leader{pod="operator"}', values: '1x200'}
      - {series: 'rdb_operator_condition{cluster="demo",type="CertificateValid",reason="Valid"}', values: '1x20 _x50'}
      - {series: 'rdb_operator_condition{cluster="demo",type="CertificateValid",reason="ExpiresSoon"}', values: '_x20 1x9 stale'}
      - {series: 'rdb_operator_condition{cluster="demo",type="CertificateValid",reason="Invalid"}', values: '_x30 0x40'}
    promql_expr_test:
      - {expr: 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: 20m}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{alertname="RDbCertificateExpires"}', value: 1}]
  - name: RDbOverloaded
    interval: 1m
    input_series:
      - {series: 'rdb_operator_leader{pod="operator"}', values: '1x200'}
      - {series: 'rdb_overloads_total{pod="demo-0"}', values: '0+2x60'}
    promql_expr_test:
      - {expr: 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: 9m}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 13m
        exp_samples: [{labels: '{alertname="RDbOverloaded"}', value: 1}]
  - name: RDbSlowNode
    interval: 1m
    input_series:
      - {series: 'rdb_operator_leader{pod="operator"}', values: '1x200'}
      - {series: 'rdb_event_loop_delay_seconds{pod="demo-0",thread="0",statistic="p99"}', values: '0.1x60'}
      - {series: 'rdb_event_loop_delay_seconds{pod="demo-0",thread="1",statistic="p99"}', values: '0.4x60'}
      - {series: 'rdb_event_loop_delay_seconds{pod="demo-1",thread="main",statistic="p99"}', values: '0.4x60'}
    promql_expr_test:
      - {expr: 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: 9m}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 11m
        exp_samples: [{labels: '{alertname="RDbSlowNode"}', value: 1}]
  - name: RDbDegraded
    interval: 1m
    input_series:
      - {series: 'rdb_operator_leader{pod="operator"}', values: '1x200'}
      - {series: 'rdb_operator_condition{cluster="demo",type="Degraded",reason="HostsLost"}', values: '1x2 stale'}
      - {series: 'rdb_operator_condition{cluster="demo",type="Degraded",reason="NodesUnhealthy"}', values: '_x3 1x60'}
      - {series: 'rdb_operator_condition{cluster="kept",type="Degraded",reason="TolerationsLimited"}', values: '_x10 1x9 stale'}
      - {series: 'rdb_operator_condition{cluster="kept",type="Degraded",reason="HostsLost"}', values: '_x20 1x40'}
    promql_expr_test:
      - {expr: 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: 4m}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples: [{labels: '{alertname="RDbDegraded"}', value: 1}]
      - expr: count by (reason) (ALERTS{alertstate="firing",cluster="kept"})
        eval_time: 16m
        exp_samples: [{labels: '{reason="TolerationsLimited"}', value: 1}]
      - expr: count by (reason) (ALERTS{alertstate="firing",cluster="kept"})
        eval_time: 26m
        exp_samples: [{labels: '{}', value: 1}]
  - name: RDbChangeStuck
    interval: 1m
    input_series:
      - {series: 'rdb_operator_leader{pod="operator"}', values: '1x200'}
      - {series: 'rdb_operator_condition{cluster="demo",type="Ready",reason="ReplacingNodes"}', values: '0x30 _x90'}
      - {series: 'rdb_operator_condition{cluster="demo",type="Ready",reason="AwaitingDataLossAcceptance"}', values: '_x30 0x90'}
    promql_expr_test:
      - {expr: 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: 59m}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 61m
        exp_samples: [{labels: '{alertname="RDbChangeStuck"}', value: 1}]
  - name: RDbMovesStuck
    interval: 1m
    input_series:
      - {series: 'rdb_operator_leader{pod="operator"}', values: '1x200'}
      - {series: 'rdb_operator_moves{cluster="demo",state="waiting"}', values: '3x100'}
      - {series: 'rdb_operator_moves{cluster="demo",state="running"}', values: '2x10 0x90'}
    promql_expr_test:
      - {expr: 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: 35m}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 45m
        exp_samples: [{labels: '{alertname="RDbMovesStuck"}', value: 1}]
  - name: RDbDrainBlocked
    interval: 1m
    input_series:
      - {series: 'rdb_operator_leader{pod="operator"}', values: '1x200'}
      - {series: 'rdb_operator_condition{cluster="demo",type="Evictable",reason="NodesAway"}', values: '0x60'}
    promql_expr_test:
      - {expr: 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: 14m}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 16m
        exp_samples: [{labels: '{alertname="RDbDrainBlocked"}', value: 1}]
  - name: RDbOperatorAbsent
    interval: 1m
    input_series:
      - {series: 'rdb_operator_leader{pod="standby"}', values: '0x60'}
    promql_expr_test:
      - {expr: 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: 4m}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples: [{labels: '{alertname="RDbOperatorAbsent"}', value: 1}]
  - name: RDbOperatorFailing
    interval: 1m
    input_series:
      - {series: 'rdb_operator_leader{pod="operator"}', values: '1x200'}
      - {series: 'rdb_operator_reconcile_errors_total{pod="operator"}', values: '0+1x60'}
    promql_expr_test:
      - {expr: 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: 14m}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 25m
        exp_samples: [{labels: '{alertname="RDbOperatorFailing"}', value: 1}]
  - name: RDbKubernetesUnreachable
    interval: 1m
    input_series:
      - {series: 'rdb_operator_leader{pod="operator"}', values: '1x200'}
      - {series: 'rdb_kubernetes_watch_age_seconds{pod="demo-0"}', values: '0+60x60'}
    promql_expr_test:
      - {expr: 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: 4m}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples: [{labels: '{alertname="RDbKubernetesUnreachable"}', value: 1}]
  - name: RDbNodesRefused
    interval: 1m
    input_series:
      - {series: 'rdb_operator_leader{pod="operator"}', values: '1x200'}
      - {series: 'rdb_peer_refusals_total{pod="demo-0",reason="key"}', values: '0+1x60'}
    promql_expr_test:
      - {expr: 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: 4m}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 8m
        exp_samples: [{labels: '{alertname="RDbNodesRefused"}', value: 1}]
  - name: RDbClockAhead
    interval: 1m
    input_series:
      - {series: 'rdb_operator_leader{pod="operator"}', values: '1x200'}
      - {series: 'rdb_clock_behind_seconds{pod="demo-0"}', values: '3600x60'}
    promql_expr_test:
      - {expr: 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: 9m}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 11m
        exp_samples: [{labels: '{alertname="RDbClockAhead"}', value: 1}]
  - name: RDbKeysExpireEarly
    interval: 1m
    input_series:
      - {series: 'rdb_operator_leader{pod="operator"}', values: '1x200'}
      - {series: 'rdb_clock_behind_seconds{pod="demo-0"}', values: '-1x4 -45x60'}
    promql_expr_test:
      - {expr: 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: 4m}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 7m
        exp_samples: [{labels: '{alertname="RDbKeysExpireEarly"}', value: 1}]
  - name: RDbMetricsMissing
    interval: 1m
    input_series:
      - {series: 'rdb_operator_leader{pod="operator"}', values: '1x200'}
      - {series: 'rdb_operator_nodes{cluster="demo",state="ready"}', values: '3x60'}
      - {series: 'rdb_node_info{node="demo-0"}', values: '1x60'}
    promql_expr_test:
      - {expr: 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: 9m}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 11m
        exp_samples: [{labels: '{alertname="RDbMetricsMissing"}', value: 1}]
