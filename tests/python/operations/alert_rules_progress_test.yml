# Tests of the alert rules for stalls and clocks, for `promtool test rules`.
# tests/fault/test_stalls.py also gives these rules the gauges of real stalls.
rule_files:
  - ../../../tools/monitoring/headrace-alerts.yml
evaluation_interval: 1m
tests:
  - name: A short stall of the part `store` raises no alert, and a lasting one does until it ends
    interval: 1m
    input_series:
      - series: headrace_stalled_store_seconds{job="headrace", instance="a"}
        values: 0 0 10 0 10+60x2 0
    alert_rule_test:
      - {eval_time: 1m, alertname: HeadraceStoreStalled, exp_alerts: []}
      - {eval_time: 2m, alertname: HeadraceStoreStalled, exp_alerts: []}
      - {eval_time: 7m, alertname: HeadraceStoreStalled, exp_alerts: []}
    promql_expr_test:
      - expr: sum by (instance, severity) (ALERTS{alertname="HeadraceStoreStalled", alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - {labels: '{instance="a", severity="critical"}', value: 1}

  - name: A short stall of the part `consumer` raises no alert, and a lasting one does until it ends
    interval: 1m
    input_series:
      - series: headrace_stalled_consumer_seconds{job="headrace", instance="a"}
        values: 59 59 60 0 60+60x2 0
    alert_rule_test:
      - {eval_time: 1m, alertname: HeadraceConsumerStalled, exp_alerts: []}
      - {eval_time: 2m, alertname: HeadraceConsumerStalled, exp_alerts: []}
      - {eval_time: 7m, alertname: HeadraceConsumerStalled, exp_alerts: []}
    promql_expr_test:
      - expr: sum by (instance, severity) (ALERTS{alertname="HeadraceConsumerStalled", alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - {labels: '{instance="a", severity="warning"}', value: 1}

  - name: A short stall of the part `queue` raises no alert, and a lasting one does until it ends
    interval: 1m
    input_series:
      - series: headrace_stalled_queue_seconds{job="headrace", instance="a"}
        values: 59 59 60 0 60+60x2 0
    alert_rule_test:
      - {eval_time: 1m, alertname: HeadraceQueueStalled, exp_alerts: []}
      - {eval_time: 2m, alertname: HeadraceQueueStalled, exp_alerts: []}
      - {eval_time: 7m, alertname: HeadraceQueueStalled, exp_alerts: []}
    promql_expr_test:
      - expr: sum by (instance, severity) (ALERTS{alertname="HeadraceQueueStalled", alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - {labels: '{instance="a", severity="critical"}', value: 1}

  - name: A short stall of the part `schedule` raises no alert, and a lasting one does until it ends
    interval: 1m
    input_series:
      - series: headrace_stalled_schedule_seconds{job="headrace", instance="a"}
        values: 59 59 60 0 60+60x2 0
    alert_rule_test:
      - {eval_time: 1m, alertname: HeadraceScheduleStalled, exp_alerts: []}
      - {eval_time: 2m, alertname: HeadraceScheduleStalled, exp_alerts: []}
      - {eval_time: 7m, alertname: HeadraceScheduleStalled, exp_alerts: []}
    promql_expr_test:
      - expr: sum by (instance, severity) (ALERTS{alertname="HeadraceScheduleStalled", alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - {labels: '{instance="a", severity="warning"}', value: 1}

  - name: A short stall of the part `durable` raises no alert, and a lasting one does until it ends
    interval: 1m
    input_series:
      - series: headrace_stalled_durable_seconds{job="headrace", instance="a"}
        values: 299 299 300 0 300+60x2 0
    alert_rule_test:
      - {eval_time: 1m, alertname: HeadraceDeliveryStalled, exp_alerts: []}
      - {eval_time: 2m, alertname: HeadraceDeliveryStalled, exp_alerts: []}
      - {eval_time: 7m, alertname: HeadraceDeliveryStalled, exp_alerts: []}
    promql_expr_test:
      - expr: sum by (instance, severity) (ALERTS{alertname="HeadraceDeliveryStalled", alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - {labels: '{instance="a", severity="warning"}', value: 1}

  - name: A short stall of the part `relay` raises no alert, and a lasting one does until it ends
    interval: 1m
    input_series:
      - series: headrace_stalled_relay_seconds{job="headrace", instance="a"}
        values: 299 299 300 0 300+60x2 0
    alert_rule_test:
      - {eval_time: 1m, alertname: HeadraceRelayStalled, exp_alerts: []}
      - {eval_time: 2m, alertname: HeadraceRelayStalled, exp_alerts: []}
      - {eval_time: 7m, alertname: HeadraceRelayStalled, exp_alerts: []}
    promql_expr_test:
      - expr: sum by (instance, severity) (ALERTS{alertname="HeadraceRelayStalled", alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - {labels: '{instance="a", severity="warning"}', value: 1}

  - name: A short stall of the part `host` raises no alert, and a lasting one does until it ends
    interval: 1m
    input_series:
      - series: headrace_stalled_host_seconds{job="headrace", instance="a"}
        values: 59 59 60 0 60+60x2 0
    alert_rule_test:
      - {eval_time: 1m, alertname: HeadraceHostStalled, exp_alerts: []}
      - {eval_time: 2m, alertname: HeadraceHostStalled, exp_alerts: []}
      - {eval_time: 7m, alertname: HeadraceHostStalled, exp_alerts: []}
    promql_expr_test:
      - expr: sum by (instance, severity) (ALERTS{alertname="HeadraceHostStalled", alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - {labels: '{instance="a", severity="critical"}', value: 1}

  - name: A topic that keeps failing raises a warning until it succeeds
    interval: 1m
    input_series:
      - series: headrace_failing_topic_seconds{job="headrace", instance="a"}
        values: 59 59 60 0 60+60x2 0
    alert_rule_test:
      - {eval_time: 2m, alertname: HeadraceTopicFailing, exp_alerts: []}
      - {eval_time: 7m, alertname: HeadraceTopicFailing, exp_alerts: []}
    promql_expr_test:
      - expr: sum by (instance, severity) (ALERTS{alertname="HeadraceTopicFailing", alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - {labels: '{instance="a", severity="warning"}', value: 1}

  - name: Work that is discarded steadily raises a warning
    interval: 1m
    input_series:
      - series: headrace_discarded_work_seconds{job="headrace", instance="a"}
        values: 59 59 60 0 60+60x2 0
    alert_rule_test:
      - {eval_time: 2m, alertname: HeadraceWorkDiscarded, exp_alerts: []}
      - {eval_time: 7m, alertname: HeadraceWorkDiscarded, exp_alerts: []}
    promql_expr_test:
      - expr: sum by (instance, severity) (ALERTS{alertname="HeadraceWorkDiscarded", alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - {labels: '{instance="a", severity="warning"}', value: 1}

  - name: A clock that stays 5 s off raises an alert, and one that is 4 s off does not
    interval: 1m
    input_series:
      - series: headrace_clock_skew_seconds{job="headrace", instance="a"}
        values: 5x6
      - series: headrace_clock_skew_seconds{job="headrace", instance="b"}
        values: 4x6
    alert_rule_test:
      - {eval_time: 4m, alertname: HeadraceClockSkewed, exp_alerts: []}
    promql_expr_test:
      - expr: sum by (instance, severity) (ALERTS{alertname="HeadraceClockSkewed", alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - {labels: '{instance="a", severity="warning"}', value: 1}
