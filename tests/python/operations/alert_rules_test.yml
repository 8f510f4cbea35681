# Tests of the alert rules, for `promtool test rules`. test_alert_rules.py runs this file.
# Each test looks at the series ALERTS, so that the wording of the alerts is not repeated here.
rule_files:
  - ../../../tools/monitoring/headrace-alerts.yml
evaluation_interval: 1m
tests:
  - name: A daemon that misses one scrape raises no alert, and one that stays down does
    interval: 1m
    input_series:
      - series: up{job="headrace", instance="a"}
        values: 1 0 1 0x10
      - series: up{job="other", instance="b"}
        values: 0x13
    alert_rule_test:
      - {eval_time: 2m, alertname: HeadraceDaemonDown, exp_alerts: []}
      - {eval_time: 4m, alertname: HeadraceDaemonDown, exp_alerts: []}
    promql_expr_test:
      - expr: sum by (instance, severity) (ALERTS{alertname="HeadraceDaemonDown", alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - {labels: '{instance="a", severity="critical"}', value: 1}

  - name: A full disk raises an alert at once
    interval: 1m
    input_series:
      - series: headrace_store_full{job="headrace", instance="a"}
        values: 0 1
    alert_rule_test:
      - {eval_time: 0m, alertname: HeadraceDiskFull, exp_alerts: []}
    promql_expr_test:
      - expr: sum by (instance, severity) (ALERTS{alertname="HeadraceDiskFull", alertstate="firing"})
        eval_time: 1m
        exp_samples:
          - {labels: '{instance="a", severity="critical"}', value: 1}

  - name: A disk that is full is not also nearly full
    interval: 1m
    input_series:
      - series: headrace_store_disk_nearly_full{job="headrace", instance="a"}
        values: 1x10
      - series: headrace_store_full{job="headrace", instance="a"}
        values: 0x6 1x3
    alert_rule_test:
      - {eval_time: 4m, alertname: HeadraceDiskNearlyFull, exp_alerts: []}
      - {eval_time: 8m, alertname: HeadraceDiskNearlyFull, exp_alerts: []}
    promql_expr_test:
      - expr: sum by (instance, severity) (ALERTS{alertname="HeadraceDiskNearlyFull", alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - {labels: '{instance="a", severity="warning"}', value: 1}

  - name: The hold at a start raises no alert, and a lasting hold does
    interval: 1m
    input_series:
      - series: headrace_store_held{job="headrace", instance="a"}
        values: 1 0 1x10
    alert_rule_test:
      - {eval_time: 1m, alertname: HeadraceStoreHeld, exp_alerts: []}
      - {eval_time: 6m, alertname: HeadraceStoreHeld, exp_alerts: []}
    promql_expr_test:
      - expr: sum by (instance, severity) (ALERTS{alertname="HeadraceStoreHeld", alertstate="firing"})
        eval_time: 7m
        exp_samples:
          - {labels: '{instance="a", severity="critical"}', value: 1}

  - name: One incomplete scrape raises no alert, and many do
    interval: 1m
    input_series:
      - series: headrace_scrape_complete{job="headrace", instance="a"}
        values: 1x9 0 1x9 0x20
    alert_rule_test:
      - {eval_time: 19m, alertname: HeadraceStoreSlow, exp_alerts: []}
    promql_expr_test:
      - expr: sum by (instance, severity) (ALERTS{alertname="HeadraceStoreSlow", alertstate="firing"})
        eval_time: 35m
        exp_samples:
          - {labels: '{instance="a", severity="warning"}', value: 1}

  - name: Failed jobs are summed over their owners until they are handled
    interval: 1m
    input_series:
      - series: headrace_queue_jobs_unhandled{job="headrace", instance="a", queue="render"}
        values: 0 50 0
      - series: headrace_queue_jobs_unhandled{job="headrace", instance="b", queue="render"}
        values: 0 8 0
    alert_rule_test:
      - {eval_time: 0m, alertname: HeadraceJobsFailed, exp_alerts: []}
      - {eval_time: 2m, alertname: HeadraceJobsFailed, exp_alerts: []}
    promql_expr_test:
      - expr: sum by (queue, severity) (ALERTS{alertname="HeadraceJobsFailed", alertstate="firing"})
        eval_time: 1m
        exp_samples:
          - {labels: '{queue="render", severity="warning"}', value: 1}

  - name: Jobs without a consumer raise an alert unless their queue is suspended or within its target
    interval: 1m
    input_series:
      - series: headrace_queue_jobs_unconsumed{job="headrace", instance="a", queue="burst"}
        values: 1x10
      - series: headrace_queue_oldest_wait_seconds{job="headrace", instance="a", queue="burst"}
        values: 0+60x10
      - series: headrace_queue_target_wait_seconds{job="headrace", instance="a", queue="burst"}
        values: 3600x10
      - series: headrace_queue_jobs_unconsumed{job="headrace", instance="a", queue="render"}
        values: 1x10
      - series: headrace_queue_suspended{job="headrace", instance="a", queue="render"}
        values: 0x10
      - series: headrace_queue_jobs_unconsumed{job="headrace", instance="a", queue="night"}
        values: 1x10
      - series: headrace_queue_suspended{job="headrace", instance="a", queue="night"}
        values: 1x10
    alert_rule_test:
      - {eval_time: 9m, alertname: HeadraceNoConsumer, exp_alerts: []}
    promql_expr_test:
      - expr: sum by (queue, severity) (ALERTS{alertname="HeadraceNoConsumer", alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{queue="render", severity="warning"}', value: 1}

  - name: A workflow that can never finish raises an alert, and one that waits does not
    interval: 1m
    input_series:
      - series: headrace_workflow_parents_stuck{job="headrace", instance="a"}
        values: 2x5
      - series: headrace_workflow_parents_stuck{job="headrace", instance="b"}
        values: 0x5
      - series: headrace_workflow_parents_waiting{job="headrace", instance="b"}
        values: 7x5
    alert_rule_test:
      - {eval_time: 4m, alertname: HeadraceWorkflowStuck, exp_alerts: []}
    promql_expr_test:
      - expr: sum by (instance, severity) (ALERTS{alertname="HeadraceWorkflowStuck", alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - {labels: '{instance="a", severity="warning"}', value: 1}

  - name: A long wait raises an alert unless the queue is suspended
    interval: 1m
    input_series:
      - series: headrace_queue_oldest_wait_seconds{job="headrace", instance="a", queue="render"}
        values: 3540+60x10
      - series: headrace_queue_suspended{job="headrace", instance="a", queue="render"}
        values: 0x10
      - series: headrace_queue_oldest_wait_seconds{job="headrace", instance="a", queue="night"}
        values: 9000x10
      - series: headrace_queue_suspended{job="headrace", instance="a", queue="night"}
        values: 1x10
    alert_rule_test:
      - {eval_time: 6m, alertname: HeadraceJobsWaitLong, exp_alerts: []}
    promql_expr_test:
      - expr: sum by (queue, severity) (ALERTS{alertname="HeadraceJobsWaitLong", alertstate="firing"})
        eval_time: 7m
        exp_samples:
          - {labels: '{queue="render", severity="warning"}', value: 1}

  - name: The alert for a paused worker outlasts a short pause
    interval: 1m
    input_series:
      - series: headrace_job_workers_paused{job="headrace", instance="a"}
        values: 0 1 0x20
    alert_rule_test:
      - {eval_time: 0m, alertname: HeadraceWorkerPaused, exp_alerts: []}
      - {eval_time: 20m, alertname: HeadraceWorkerPaused, exp_alerts: []}
    promql_expr_test:
      - expr: sum by (instance, severity) (ALERTS{alertname="HeadraceWorkerPaused", alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{instance="a", severity="warning"}', value: 1}

  - name: A missed run of a schedule raises an alert for an hour
    interval: 1m
    input_series:
      - series: headrace_schedule_runs_missed_total{job="headrace", instance="a"}
        values: 0 0 1x70
      - series: headrace_schedule_runs_refused_total{job="headrace", instance="a"}
        values: 0x72
    alert_rule_test:
      - {eval_time: 1m, alertname: HeadraceScheduleRunsLost, exp_alerts: []}
      - {eval_time: 70m, alertname: HeadraceScheduleRunsLost, exp_alerts: []}
    promql_expr_test:
      - expr: sum by (instance, severity) (ALERTS{alertname="HeadraceScheduleRunsLost", alertstate="firing"})
        eval_time: 3m
        exp_samples:
          - {labels: '{instance="a", severity="warning"}', value: 1}

  - name: DEAD durable events raise an alert
    interval: 1m
    input_series:
      - series: headrace_durable_events_dead{job="headrace", instance="a"}
        values: 0 3 0
    alert_rule_test:
      - {eval_time: 0m, alertname: HeadraceDeadEvents, exp_alerts: []}
      - {eval_time: 2m, alertname: HeadraceDeadEvents, exp_alerts: []}
    promql_expr_test:
      - expr: sum by (instance, severity) (ALERTS{alertname="HeadraceDeadEvents", alertstate="firing"})
        eval_time: 1m
        exp_samples:
          - {labels: '{instance="a", severity="warning"}', value: 1}

  - name: A failed action raises an alert, and a restart does not
    interval: 1m
    input_series:
      - series: headrace_actions_failed_total{job="headrace", instance="a"}
        values: 5 0 0 1
      - series: headrace_action_events_dropped_total{job="headrace", instance="a"}
        values: 0x3
    alert_rule_test:
      - {eval_time: 2m, alertname: HeadraceActionsFailed, exp_alerts: []}
    promql_expr_test:
      - expr: sum by (instance, severity) (ALERTS{alertname="HeadraceActionsFailed", alertstate="firing"})
        eval_time: 3m
        exp_samples:
          - {labels: '{instance="a", severity="warning"}', value: 1}

  - name: One failure of a relay raises no alert, and lasting failures do
    interval: 1m
    input_series:
      - series: headrace_relay_failures_total{job="headrace", instance="a"}
        values: 0 1x19 2+1x20
    alert_rule_test:
      - {eval_time: 15m, alertname: HeadraceRelayFailing, exp_alerts: []}
    promql_expr_test:
      - expr: sum by (instance, severity) (ALERTS{alertname="HeadraceRelayFailing", alertstate="firing"})
        eval_time: 35m
        exp_samples:
          - {labels: '{instance="a", severity="warning"}', value: 1}

  - name: A failover and one host that is cut off raise no alert, and a lost quorum raises one
    interval: 1m
    input_series:
      - series: headrace_replica_has_primary{job="headrace", instance="a", replica_set="main"}
        values: 1 0 1 1 1 1 0x4
      - series: headrace_replica_has_primary{job="headrace", instance="b", replica_set="main"}
        values: 1 0 0x9
    alert_rule_test:
      - {eval_time: 1m, alertname: HeadraceReplicaSetUnavailable, exp_alerts: []}
      - {eval_time: 2m, alertname: HeadraceReplicaSetUnavailable, exp_alerts: []}
      - {eval_time: 5m, alertname: HeadraceReplicaSetUnavailable, exp_alerts: []}
    promql_expr_test:
      - expr: sum by (replica_set, severity) (ALERTS{alertname="HeadraceReplicaSetUnavailable", alertstate="firing"})
        eval_time: 7m
        exp_samples:
          - {labels: '{replica_set="main", severity="critical"}', value: 1}

  - name: A set is degraded if its primary lacks a host, also after a failover
    interval: 1m
    input_series:
      - series: headrace_replica_hosts{job="headrace", instance="a", replica_set="main"}
        values: 3x20
      - series: headrace_replica_hosts{job="headrace", instance="b", replica_set="main"}
        values: 3x20
      - series: headrace_replica_hosts_healthy{job="headrace", instance="a", replica_set="main"}
        values: 3x7 2 2 2 0x9
      - series: headrace_replica_hosts_healthy{job="headrace", instance="b", replica_set="main"}
        values: 0x10 2x9
      - series: headrace_replica_primary{job="headrace", instance="a", replica_set="main"}
        values: 1x10 0x9
      - series: headrace_replica_primary{job="headrace", instance="b", replica_set="main"}
        values: 0x10 1x9
    alert_rule_test:
      - {eval_time: 7m, alertname: HeadraceReplicaSetDegraded, exp_alerts: []}
      - {eval_time: 12m, alertname: HeadraceReplicaSetDegraded, exp_alerts: []}
    promql_expr_test:
      - expr: sum by (replica_set, severity) (ALERTS{alertname="HeadraceReplicaSetDegraded", alertstate="firing"})
        eval_time: 13m
        exp_samples:
          - {labels: '{replica_set="main", severity="warning"}', value: 1}

  - name: The alert for a damaged replica outlasts the repair
    interval: 1m
    input_series:
      - series: headrace_replica_damaged{job="headrace", instance="a", replica_set="main"}
        values: 0 0 1 0x20
    alert_rule_test:
      - {eval_time: 1m, alertname: HeadraceReplicaDamaged, exp_alerts: []}
      - {eval_time: 19m, alertname: HeadraceReplicaDamaged, exp_alerts: []}
    promql_expr_test:
      - expr: sum by (instance, severity) (ALERTS{alertname="HeadraceReplicaDamaged", alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{instance="a", severity="warning"}', value: 1}

  - name: A short lag raises no alert, and a lasting lag does
    interval: 1m
    input_series:
      - series: headrace_replica_lag_bytes{job="headrace", instance="a", replica_set="main"}
        values: 0 100000000 1000x7 100000000x9
    alert_rule_test:
      - {eval_time: 2m, alertname: HeadraceReplicaLagging, exp_alerts: []}
      - {eval_time: 9m, alertname: HeadraceReplicaLagging, exp_alerts: []}
      - {eval_time: 14m, alertname: HeadraceReplicaLagging, exp_alerts: []}
    promql_expr_test:
      - expr: sum by (replica_set, severity) (ALERTS{alertname="HeadraceReplicaLagging", alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{replica_set="main", severity="warning"}', value: 1}
