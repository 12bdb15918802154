# Alert rules for Prometheus, for nodes that are scraped as the job "cluster". The chart puts in the job of its own release.
groups:
  - name: cluster
    rules:
      - alert: ClusterUnreachable
        expr: absent(up{job="cluster"} == 1)
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: Prometheus reaches no node, so no other alert can fire. Check the nodes, the password and the certificate.

      - alert: ClusterNodeUnreachable
        expr: up{job="cluster"} == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Prometheus does not reach {{ $labels.instance }}. Read that node's log.

      - alert: ClusterShardWithoutLeader
        expr: max by (job) (cluster_alarms{job="cluster", kind="no-leader"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: A shard has no leader and rejects commands. `cluster status` names the nodes to start.

      - alert: ClusterWritesStopped
        expr: cluster_alarms{job="cluster", kind=~"disk-full|writes-stopped|writes-refused|maxmemory"} > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} rejects writes, with the alarm {{ $labels.kind }}. `cluster status` has the remedy."

      - alert: ClusterReplicaDamaged
        expr: cluster_alarms{job="cluster", kind=~"damaged|diverged|records-lost|replica-stopped"} > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has the alarm {{ $labels.kind }}. `cluster status` has the remedy."

      # The time is longer than cluster.replace-after, after which the cluster re-creates the replicas of a dead node.
      - alert: ClusterRedundancyReduced
        expr: max by (job, kind) (cluster_alarms{job="cluster", kind=~"node-down|replica-out|few-copies"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The cluster has the alarm {{ $labels.kind }}, and may not survive a failure. `cluster status` has the remedy.

      - alert: ClusterNeedsRegion
        expr: max by (job) (cluster_needed_regions{job="cluster"}) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: The loss of one region would stop writes. The advice of `cluster status` names it, and the remedy.

      # Every kind that has no rule above.
      - alert: ClusterAlarm
        expr: |
          max by (job, kind) (cluster_alarms{job="cluster",
            kind!~"no-leader|disk-full|writes-stopped|damaged|diverged|records-lost|replica-stopped|node-down|replica-out|few-copies",
            kind!~"unrestorable|test-restore|writes-refused|maxmemory"}) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The cluster has the alarm {{ $labels.kind }}. `cluster status` has the remedy.

      - alert: ClusterWritesFail
        expr: |
          sum by (job) (rate(cluster_resp_refused_writes_total{job="cluster"}[2m])) > 0
            or sum by (job) (rate(cluster_resp_unknown_writes_total{job="cluster"}[2m])) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: The writes of clients keep failing. Run `cluster status`.

      - alert: ClusterArchiveBehind
        expr: max by (job) (cluster_archive_gap_seconds{job="cluster"}) > 300
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: The archive lacks writes that are more than five minutes old. Run `cluster archive status`.

      # The moment moves with each check, so this age must be above cluster.archive.check-interval.
      - alert: ClusterNotRestorable
        expr: |
          time() - max by (job) (cluster_archive_restorable_timestamp_seconds{job="cluster"}) > 1800
            or max by (job) (cluster_alarms{job="cluster", kind=~"unrestorable|test-restore"}) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: The archive cannot restore the latest state. `cluster status` names the last moment that it can, and the remedy.

      - alert: ClusterTestRestoreFailed
        expr: increase(cluster_archive_test_restore_failures_total{job="cluster"}[1h]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} could not restore the archive. Read that node's log."

      - alert: ClusterCertificateExpires
        expr: min by (job) (cluster_certificate_expiry_timestamp_seconds{job="cluster"}) - time() < 21 * 86400
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: A node's certificate has less than 21 days left. Renew it.

      # A rolling restart changes each shard's leader a few times.
      - alert: ClusterLeadersUnstable
        expr: max by (job) (increase(cluster_shard_leader_changes_total{job="cluster"}[15m])) > 10
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: A shard keeps changing its leader. Give the nodes more processor time, or raise cluster.election-timeout.
