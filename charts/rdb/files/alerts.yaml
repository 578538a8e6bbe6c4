# Alerts for Prometheus. Use this file in `rule_files`, or set metrics.prometheusRule.enabled in the chart.
# docs/runbook.md explains each alert, and a test compares both. operator/alerts.promtool.yaml tests when they fire.
# Alerts for several reasons of a condition drop the label `reason`. Otherwise each new reason would restart `for`.
groups:
  - name: r-db-data
    rules:
      - alert: RDbDataLost
        # An operator that failed together with the nodes has counted the loss before its first sample.
        expr: >-
          increase(rdb_operator_shard_losses[10m]) > 0
          or (rdb_operator_shard_losses > 0 unless last_over_time(rdb_operator_shard_losses[1d] offset 10m))
        labels:
          severity: critical
        annotations:
          summary: "Shards of {{ $labels.cluster }} lost every copy and restarted with empty data"
          runbook: docs/runbook.md#rdbdatalost
      - alert: RDbUnavailable
        expr: max without (reason) (rdb_operator_condition{type="Available", reason!~"Creating|Hibernating"}) == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "Some shards of {{ $labels.cluster }} have no leader, or refuse writes"
          runbook: docs/runbook.md#rdbunavailable
      - alert: RDbMemoryFull
        expr: rdb_memory_bytes{kind="used"} / ignoring(kind) rdb_memory_bytes{kind="writable"} * (1 - rdb_evicts_keys) >= 0.95
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.pod }} has nearly used up its memory budget and refuses writes, long values first"
          runbook: docs/runbook.md#rdbmemoryfull
      - alert: RDbMemoryLow
        expr: rdb_memory_bytes{kind="used"} / ignoring(kind) rdb_memory_bytes{kind="writable"} * (1 - rdb_evicts_keys) >= 0.85
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.pod }} uses {{ $value | humanizePercentage }} of its memory budget"
          runbook: docs/runbook.md#rdbmemorylow
      - alert: RDbCopiesMissing
        expr: rdb_operator_condition{type="InSync"} == 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "Some shards of {{ $labels.cluster }} have had too few copies for 15 minutes"
          runbook: docs/runbook.md#rdbcopiesmissing
      - alert: RDbFrequentFailovers
        expr: changes(rdb_failovers_total{cause="Campaign"}[1h]) > 3
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.pod }} has taken over shards of failed leaders {{ $value }} times in an hour"
          runbook: docs/runbook.md#rdbfrequentfailovers
      - alert: RDbBackupMissing
        expr: time() > rdb_operator_backup_deadline_timestamp_seconds
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "RDbBackup {{ $labels.backup }} of {{ $labels.cluster }} has made no good backup in time"
          runbook: docs/runbook.md#rdbbackupmissing
  - name: r-db-clients
    rules:
      - alert: RDbConnectionsRefused
        expr: increase(rdb_connections_refused_total[5m]) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.pod }} refuses connections of clients"
          runbook: docs/runbook.md#rdbconnectionsrefused
      - alert: RDbConnectionsHigh
        expr: rdb_connections{protocol="resp"} / ignoring(protocol) rdb_connections_max > 0.9
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.pod }} has {{ $value | humanizePercentage }} of the connections that it accepts"
          runbook: docs/runbook.md#rdbconnectionshigh
      - alert: RDbCertificateExpires
        expr: max without (reason) (rdb_operator_condition{type="CertificateValid", reason!="Valid"}) >= 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "The TLS certificate of {{ $labels.cluster }} expires soon, or is not valid"
          runbook: docs/runbook.md#rdbcertificateexpires
      - alert: RDbOverloaded
        expr: increase(rdb_overloads_total[5m]) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.pod }} refuses commands with BUSY"
          runbook: docs/runbook.md#rdboverloaded
      - alert: RDbSlowNode
        expr: max without (thread) (rdb_event_loop_delay_seconds{statistic="p99", thread!="main"}) > 0.25
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.pod }} reacts {{ $value | humanizeDuration }} late"
          runbook: docs/runbook.md#rdbslownode
  - name: r-db-operation
    rules:
      - alert: RDbDegraded
        # TolerationsLimited can last for months. Its own series keeps it from hiding the start of another fault.
        expr: >-
          max without (reason) (rdb_operator_condition{type="Degraded", reason!="TolerationsLimited"}) == 1
          or rdb_operator_condition{type="Degraded", reason="TolerationsLimited"} == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.cluster }} has a fault, which its condition Degraded describes"
          runbook: docs/runbook.md#rdbdegraded
      - alert: RDbChangeStuck
        expr: max without (reason) (rdb_operator_condition{type="Ready", reason!="Hibernating"}) == 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "The state of {{ $labels.cluster }} has not matched its spec for an hour"
          runbook: docs/runbook.md#rdbchangestuck
      - alert: RDbMovesStuck
        expr: rdb_operator_moves{state="waiting"} > 0 unless ignoring(state) rdb_operator_moves{state="running"} > 0
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value }} copies of {{ $labels.cluster }} should move to other nodes, but none does"
          runbook: docs/runbook.md#rdbmovesstuck
      - alert: RDbDrainBlocked
        expr: rdb_operator_condition{type="Evictable", reason="NodesAway"} == 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "Kubernetes can't evict any pod of {{ $labels.cluster }}, so drains of its hosts wait"
          runbook: docs/runbook.md#rdbdrainblocked
      - alert: RDbOperatorAbsent
        expr: absent(rdb_operator_leader == 1)
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "No operator of r_db is running. Clusters continue to serve, but nothing repairs them"
          runbook: docs/runbook.md#rdboperatorabsent
      - alert: RDbOperatorFailing
        expr: increase(rdb_operator_reconcile_errors_total[15m]) > 5
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "The operator {{ $labels.pod }} can't finish its work on a cluster"
          runbook: docs/runbook.md#rdboperatorfailing
      - alert: RDbKubernetesUnreachable
        expr: rdb_kubernetes_watch_age_seconds > 150
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.pod }} has not received anything from the API server for {{ $value | humanizeDuration }}"
          runbook: docs/runbook.md#rdbkubernetesunreachable
      - alert: RDbNodesRefused
        expr: increase(rdb_peer_refusals_total[15m]) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.pod }} refuses connections of other nodes: {{ $labels.reason }}"
          runbook: docs/runbook.md#rdbnodesrefused
      - alert: RDbClockAhead
        expr: rdb_clock_behind_seconds > 60
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "The clock of {{ $labels.pod }} was set forward by {{ $value | humanizeDuration }}, so keys expire late"
          runbook: docs/runbook.md#rdbclockahead
      - alert: RDbKeysExpireEarly
        expr: -rdb_clock_behind_seconds > 2
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "The time that expires keys on {{ $labels.pod }} is {{ $value | humanizeDuration }} ahead of its clock"
          runbook: docs/runbook.md#rdbkeysexpireearly
      - alert: RDbMetricsMissing
        expr: sum(rdb_operator_nodes{state="ready"}) > (count(rdb_node_info) or vector(0))
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "Prometheus gets no metrics from some ready nodes, so other alerts are blind"
          runbook: docs/runbook.md#rdbmetricsmissing
