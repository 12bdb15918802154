# Tests of deploy/chart/alerts.yaml, for `promtool test rules`. A test without exp_alerts expects silence.
rule_files: [alerts.yaml]
tests:
  - name: the last node stops answering, and another job does not hide it
    interval: 1m
    input_series:
      - {series: 'up{job="cluster", instance="a"}', values: 0x30}
      - {series: 'up{job="cluster", instance="b"}', values: 1x9 0x20}
      - {series: 'up{job="other", instance="c"}', values: 1x30}
    alert_rule_test:
      - {eval_time: 9m, alertname: ClusterUnreachable}
      - {eval_time: 14m, alertname: ClusterUnreachable}
      - eval_time: 16m
        alertname: ClusterUnreachable
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations:
              summary: Prometheus reaches no node, so no other alert can fire. Check the nodes, the password and the certificate.

  - name: one node stays away, and another only restarts
    interval: 1m
    input_series:
      - {series: 'up{job="cluster", instance="a"}', values: 1 0x20}
      - {series: 'up{job="cluster", instance="b"}', values: 1x7 0x3 1x9}
    alert_rule_test:
      - {eval_time: 10m, alertname: ClusterNodeUnreachable}
      - eval_time: 11m
        alertname: ClusterNodeUnreachable
        exp_alerts:
          - exp_labels: {severity: warning, job: cluster, instance: a}
            exp_annotations:
              summary: Prometheus does not reach a. Read that node's log.

  - name: an election is no alert, and two nodes that miss a leader are one
    interval: 1m
    input_series:
      - {series: 'cluster_alarms{job="cluster", instance="a", kind="no-leader"}', values: 0 1 0 0 1 1 0}
      - {series: 'cluster_alarms{job="cluster", instance="b", kind="no-leader"}', values: 0 0 0 0 1 1 0}
    alert_rule_test:
      - {eval_time: 1m, alertname: ClusterShardWithoutLeader}
      - {eval_time: 6m, alertname: ClusterShardWithoutLeader}
      - eval_time: 5m
        alertname: ClusterShardWithoutLeader
        exp_alerts:
          - exp_labels: {severity: critical, job: cluster}
            exp_annotations:
              summary: A shard has no leader and rejects commands. `cluster status` names the nodes to start.

  - name: a full disk and a stalled archive stop writes
    interval: 1m
    input_series:
      - {series: 'cluster_alarms{job="cluster", instance="a", kind="disk-full"}', values: 0 0 1 1}
      - {series: 'cluster_alarms{job="cluster", instance="b", kind="writes-stopped"}', values: 0 0 1 1}
    alert_rule_test:
      - {eval_time: 2m, alertname: ClusterWritesStopped}
      - eval_time: 3m
        alertname: ClusterWritesStopped
        exp_alerts:
          - exp_labels: {severity: critical, job: cluster, instance: a, kind: disk-full}
            exp_annotations:
              summary: a rejects writes, with the alarm disk-full. `cluster status` has the remedy.
          - exp_labels: {severity: critical, job: cluster, instance: b, kind: writes-stopped}
            exp_annotations:
              summary: b rejects writes, with the alarm writes-stopped. `cluster status` has the remedy.

  - name: a region that is needed only during a restart is no alert
    interval: 1m
    input_series:
      - {series: 'cluster_needed_regions{job="cluster", instance="a"}', values: 2x9 0x9 1x40}
    alert_rule_test:
      - {eval_time: 45m, alertname: ClusterNeedsRegion}
      - eval_time: 51m
        alertname: ClusterNeedsRegion
        exp_alerts:
          - exp_labels: {severity: warning, job: cluster}
            exp_annotations:
              summary: The loss of one region would stop writes. The advice of `cluster status` names it, and the remedy.

  - name: damage that is repaired in time is no alert
    interval: 1m
    input_series:
      - {series: 'cluster_alarms{job="cluster", instance="a", kind="damaged"}', values: 0 1x3 0x5}
      - {series: 'cluster_alarms{job="cluster", instance="b", kind="diverged"}', values: 0 1x9}
    alert_rule_test:
      - {eval_time: 4m, alertname: ClusterReplicaDamaged}
      - eval_time: 6m
        alertname: ClusterReplicaDamaged
        exp_alerts:
          - exp_labels: {severity: critical, job: cluster, instance: b, kind: diverged}
            exp_annotations:
              summary: b has the alarm diverged. `cluster status` has the remedy.

  - name: a replica that is re-created in time is no alert
    interval: 1m
    input_series:
      - {series: 'cluster_alarms{job="cluster", instance="a", kind="replica-out"}', values: 0 1x11 0x9}
      - {series: 'cluster_alarms{job="cluster", instance="a", kind="node-down"}', values: 0 1x20}
      - {series: 'cluster_alarms{job="cluster", instance="b", kind="node-down"}', values: 0 1x20}
    alert_rule_test:
      - {eval_time: 12m, alertname: ClusterRedundancyReduced}
      - eval_time: 16m
        alertname: ClusterRedundancyReduced
        exp_alerts:
          - exp_labels: {severity: warning, job: cluster, kind: node-down}
            exp_annotations:
              summary: The cluster has the alarm node-down, and may not survive a failure. `cluster status` has the remedy.

  - name: only a kind without a rule of its own raises the general alert
    interval: 1m
    input_series:
      - {series: 'cluster_alarms{job="cluster", instance="a", kind="clock"}', values: 0 1x20}
      - {series: 'cluster_alarms{job="cluster", instance="a", kind="disk-full"}', values: 0 1x20}
      - {series: 'cluster_alarms{job="cluster", instance="a", kind="memory"}', values: 0x20}
    alert_rule_test:
      - {eval_time: 10m, alertname: ClusterAlarm}
      - eval_time: 11m
        alertname: ClusterAlarm
        exp_alerts:
          - exp_labels: {severity: warning, job: cluster, kind: clock}
            exp_annotations:
              summary: The cluster has the alarm clock. `cluster status` has the remedy.

  - name: writes are refused for longer than a failover
    interval: 1m
    input_series:
      - {series: 'cluster_resp_refused_writes_total{job="cluster", code="OOM"}', values: 0 50x9 60+10x10}
    alert_rule_test:
      - {eval_time: 6m, alertname: ClusterWritesFail}
      - {eval_time: 14m, alertname: ClusterWritesFail}
      - eval_time: 18m
        alertname: ClusterWritesFail
        exp_alerts:
          - exp_labels: {severity: critical, job: cluster}
            exp_annotations:
              summary: The writes of clients keep failing. Run `cluster status`.

  - name: writes keep ending without an outcome
    interval: 1m
    input_series:
      - {series: 'cluster_resp_unknown_writes_total{job="cluster"}', values: 0+1x10}
    alert_rule_test:
      - {eval_time: 3m, alertname: ClusterWritesFail}
      - eval_time: 8m
        alertname: ClusterWritesFail
        exp_alerts:
          - exp_labels: {severity: critical, job: cluster}
            exp_annotations:
              summary: The writes of clients keep failing. Run `cluster status`.

  - name: one shard's archive stops
    interval: 1m
    input_series:
      - {series: 'cluster_archive_gap_seconds{job="cluster", shard="0"}', values: 1x20}
      - {series: 'cluster_archive_gap_seconds{job="cluster", shard="1"}', values: 0+60x20}
    alert_rule_test:
      - {eval_time: 10m, alertname: ClusterArchiveBehind}
      - eval_time: 11m
        alertname: ClusterArchiveBehind
        exp_alerts:
          - exp_labels: {severity: critical, job: cluster}
            exp_annotations:
              summary: The archive lacks writes that are more than five minutes old. Run `cluster archive status`.

  - name: a failed test restore alerts for an hour
    interval: 1m
    input_series:
      - {series: 'cluster_archive_test_restore_failures_total{job="cluster", instance="a"}', values: 0x5 1x70}
    alert_rule_test:
      - {eval_time: 5m, alertname: ClusterTestRestoreFailed}
      - {eval_time: 70m, alertname: ClusterTestRestoreFailed}
      - eval_time: 7m
        alertname: ClusterTestRestoreFailed
        exp_alerts:
          - exp_labels: {severity: critical, job: cluster, instance: a}
            exp_annotations:
              summary: a could not restore the archive. Read that node's log.

  - name: the restorable moment stays at the start
    interval: 1m
    input_series:
      - {series: 'cluster_archive_restorable_timestamp_seconds{job="cluster", instance="a"}', values: 1x60}
    alert_rule_test:
      - {eval_time: 34m, alertname: ClusterNotRestorable}
      - eval_time: 38m
        alertname: ClusterNotRestorable
        exp_alerts:
          - exp_labels: {severity: critical, job: cluster}
            exp_annotations:
              summary: The archive cannot restore the latest state. `cluster status` names the last moment that it can, and the remedy.

  - name: a certificate has 21 days and 10 minutes left at the start
    interval: 1m
    input_series:
      - {series: 'cluster_certificate_expiry_timestamp_seconds{job="cluster", instance="a"}', values: 1815000x30}
      - {series: 'cluster_certificate_expiry_timestamp_seconds{job="cluster", instance="b"}', values: 9000000x30}
    alert_rule_test:
      - {eval_time: 19m, alertname: ClusterCertificateExpires}
      - eval_time: 22m
        alertname: ClusterCertificateExpires
        exp_alerts:
          - exp_labels: {severity: warning, job: cluster}
            exp_annotations:
              summary: A node's certificate has less than 21 days left. Renew it.

  - name: a rolling restart is no alert, and a change each minute is one
    interval: 1m
    input_series:
      - {series: 'cluster_shard_leader_changes_total{job="cluster", shard="0"}', values: 0+1x6 6x23 6+1x40}
    alert_rule_test:
      - {eval_time: 29m, alertname: ClusterLeadersUnstable}
      - {eval_time: 50m, alertname: ClusterLeadersUnstable}
      - eval_time: 60m
        alertname: ClusterLeadersUnstable
        exp_alerts:
          - exp_labels: {severity: warning, job: cluster}
            exp_annotations:
              summary: A shard keeps changing its leader. Give the nodes more processor time, or raise cluster.election-timeout.
