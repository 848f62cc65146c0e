# Alert rules for Prometheus. They expect that one job scrapes all servers of one cluster; docs/reference/metrics.md has the scrape configuration.
groups:
  - name: flotilla
    rules:
      # Availability
      - alert: FlotillaServerDown
        expr: up{job=~".*flotilla.*"} == 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} does not answer'
          description: The other servers go on as long as a majority of each group's voters is up. Start the server again, or replace it.
      - alert: FlotillaAllServersDown
        expr: max by (job) (up{job=~".*flotilla.*"}) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'No server of {{ $labels.job }} answers'
          description: The other alerts cannot fire without metrics. Check the servers, and the way from Prometheus to them.
      - alert: FlotillaGroupWithoutLeader
        expr: max by (job, group) (flotilla_group_has_leader) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'Group {{ $labels.group }} has no leader'
          description: Writes and linearizable reads of its keys wait until a majority of its voters is up. "flotilla status" names the servers that are missing.
      - alert: FlotillaReplicasMissing
        expr: max by (job, kind) (flotilla_cluster_problems{kind=~"voters_missing|too_few_replicas"}) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: 'Groups of {{ $labels.job }} have fewer working replicas than they should'
          description: They survive fewer failures than the replication factor promises. "flotilla status" names them.
      - alert: FlotillaMachineProblem
        expr: max by (job, kind) (flotilla_cluster_problems{kind=~"timers_overdue|outbox_stuck|outbox_parked|outbox_failed|machines_differ"}) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: 'The machines of {{ $labels.job }} have the problem {{ $labels.kind }}'
          description: Timers or effects wait, failed work needs a retry or a drop, or a deploy has not reached all members. "flotilla status" names the machine and the reason.
      - alert: FlotillaTenantDown
        expr: max by (job, kind) (flotilla_cluster_problems{kind=~"tenant_damaged|tenant_migration_failed"}) > 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: 'A tenant of {{ $labels.job }} has the problem {{ $labels.kind }}'
          description: All calls of that tenant fail. "flotilla status" names it. Mend the migration, or restore the tenant from a backup.
      - alert: FlotillaBackupProblem
        expr: max by (job, kind) (flotilla_cluster_problems{kind=~"backup_.*"}) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: 'The backups of {{ $labels.job }} have the problem {{ $labels.kind }}'
          description: >-
            {{ range printf "min(flotilla_backup_age_seconds{job=%q})" $labels.job | query }}There has been no good point
            for {{ .Value | humanizeDuration }}. {{ end }}"flotilla status" gives the reason.
      # These three take every problem of the status that no other rule names, also those of later releases.
      - alert: FlotillaClusterUnavailable
        expr: max by (job, kind) (flotilla_cluster_problems{severity="unavailable"}) > 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: 'Requests to {{ $labels.job }} fail because of {{ $labels.kind }}'
          description: '"flotilla status" says what is wrong, and where.'
      - alert: FlotillaClusterDegraded
        expr: >-
          max by (job, kind) (flotilla_cluster_problems{severity="degraded",
          kind!~"storage|voters_missing|too_few_replicas|tenant_damaged|tenant_migration_failed"}) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.job }} serves, but has the problem {{ $labels.kind }}'
          description: '"flotilla status" says what is wrong, and where.'
      - alert: FlotillaClusterWarning
        expr: >-
          max by (job, kind) (flotilla_cluster_problems{severity="warning",
          kind!~"timers_overdue|outbox_stuck|outbox_parked|outbox_failed|machines_differ|backup_.*"}) > 0
        for: 1h
        labels: { severity: info }
        annotations:
          summary: '{{ $labels.job }} has warned of {{ $labels.kind }} for an hour'
          description: Nothing has failed yet. "flotilla status" says what needs attention.
      - alert: FlotillaNodeNotReady
        expr: flotilla_node_lifecycle{phase="ready"} == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} is not ready'
          description: Its /readyz?verbose and its log say what it waits for.
      - alert: FlotillaTwoClusters
        expr: count by (job) (count by (job, cluster_id) (flotilla_node_info{cluster_id!=""})) > 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'Servers of {{ $labels.job }} belong to different clusters'
          description: A server was probably started without its disk and founded a cluster of its own. Stop it before clients write to it; "flotilla status" shows the cluster ids.
      - alert: FlotillaGroupStopped
        expr: flotilla_group_stopped == 1
        labels: { severity: critical }
        annotations:
          summary: 'Group {{ $labels.group }} stopped on {{ $labels.instance }}'
          description: Its state machine failed. The log of the server has the error under group.stopped.
      - alert: FlotillaLoopDown
        expr: flotilla_raft_loop_up == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} takes no part in its groups'
          description: Its disk failed, or a bug was found. The log of the server has the reason; restart it once that is mended.
      - alert: FlotillaPeerDisconnected
        expr: flotilla_peer_connected == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} cannot reach node {{ $labels.peer }}'
          description: Check the network between them, the advertised addresses and the certificates. "flotilla status --json" has the last error.
      - alert: FlotillaLeadersChangeOften
        expr: >-
          sum by (job, instance) (increase(flotilla_events_total{event="leader.changed"}[15m]))
          / sum by (job, instance) (flotilla_groups) > 4
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: 'Groups on {{ $labels.instance }} change their leaders again and again'
          description: Each change costs clients an election. Slow disks, a busy processor and a lossy network are the usual reasons.

      # Requests
      - alert: FlotillaRequestsFail
        expr: >-
          sum by (job, instance) (rate(flotilla_requests_total{outcome=~"unavailable|unknown"}[5m]))
          / sum by (job, instance) (rate(flotilla_requests_total[5m])) > 0.05
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} fails {{ $value | humanizePercentage }} of its requests'
          description: The metric flotilla_requests_total has them by operation and outcome.
      - alert: FlotillaCallsFail
        expr: >-
          sum by (job, machine, kind) (rate(flotilla_machine_failures_total[5m]))
          / sum by (job, machine, kind) (rate(flotilla_machine_runs_total[5m])) > 0.5
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ $value | humanizePercentage }} of the runs of the kind {{ $labels.kind }} fail in {{ $labels.machine }}'
          description: Your code throws, perhaps since the last deploy. For a database, the log has errors of SQLite under tenant.sql_error.
      - alert: FlotillaRequestsSlow
        expr: >-
          histogram_quantile(0.99, sum by (job, instance, operation, le)
          (rate(flotilla_request_duration_seconds_bucket{outcome="ok",operation!="session"}[5m]))) > 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'One in a hundred {{ $labels.operation }} requests takes {{ $value | humanizeDuration }} at {{ $labels.instance }}'
          description: Compare with the duration of durable writes and with the lag of the event loop.

      # Disks
      - alert: FlotillaDiskSlow
        expr: >-
          histogram_quantile(0.99, sum by (job, instance, le)
          (rate(flotilla_log_write_duration_seconds_bucket[5m]))) > 0.5
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'Durable writes take {{ $value | humanizeDuration }} at {{ $labels.instance }}'
          description: Every write waits for the disks of a majority. Above the election timeout, leadership moves away.
      - alert: FlotillaDiskNearlyFull
        expr: flotilla_disk_free_bytes / flotilla_disk_size_bytes < 0.1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $value | humanizePercentage }} of the disk is left at {{ $labels.instance }}'
          description: A server whose disk is full acknowledges nothing until there is room again.
      - alert: FlotillaDiskFull
        expr: increase(flotilla_raft_loop_errors_total{kind="storage_full"}[5m]) > 0
        labels: { severity: critical }
        annotations:
          summary: 'The disk of {{ $labels.instance }} is full'
          description: The server goes on by itself as soon as there is room.
      - alert: FlotillaStorageProblem
        expr: flotilla_cluster_problems{kind="storage"} > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} cannot store its data'
          description: Its disk is full, hangs or has failed, or its data folder was removed. flotilla status says which.
      - alert: FlotillaFollowerLags
        expr: max by (job, peer) (flotilla_peer_lag_entries) > 10000
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'Node {{ $labels.peer }} trails by {{ $value }} entries'
          description: It does not count for safety until it has caught up. Look at its disk, its processor and its network.

      # Memory
      - alert: FlotillaQuotaExceeded
        expr: flotilla_quota_exceeded == 1
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} refuses writes that add data'
          description: Delete keys, or give the servers more memory. Writes are taken again by themselves.
      - alert: FlotillaQuotaNearlyUsed
        expr: flotilla_quota_used_bytes / flotilla_quota_limit_bytes > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $value | humanizePercentage }} of the {{ $labels.quota }} quota is used at {{ $labels.instance }}'
          description: Above the quota, writes that add data are refused.
      - alert: FlotillaEventLoopBusy
        expr: flotilla_nodejs_eventloop_lag_p99_seconds > 0.5
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'The event loop of {{ $labels.instance }} is late by {{ $value | humanizeDuration }}'
          description: The server has too little processor time for its load. It may lose its leadership.

      # Housekeeping
      - alert: FlotillaCertificateExpires
        expr: flotilla_certificate_expiry_seconds < 7 * 86400
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: 'The {{ $labels.certificate }} certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}'
          description: Renew it with "flotilla cert renew"; servers take renewed files without a restart.
      - alert: FlotillaVersionsDiffer
        expr: count by (job) (count by (job, version) (flotilla_node_info)) > 1
        for: 1d
        labels: { severity: info }
        annotations:
          summary: 'Servers of {{ $labels.job }} have run different versions for a day'
          description: What needs the newer release waits until every server has it.
      - alert: FlotillaLogLinesDropped
        expr: increase(flotilla_log_lines_dropped_total[10m]) > 0
        labels: { severity: info }
        annotations:
          summary: 'Log lines of {{ $labels.instance }} were lost'
          description: Whoever reads the server's log does not keep up, or has ended. The server goes on.
