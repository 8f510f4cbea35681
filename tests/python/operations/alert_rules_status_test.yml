# Tests of the alert rules for the console's metric, for `promtool test rules`.
rule_files:
  - ../../../tools/monitoring/headrace-status-alerts.yml
evaluation_interval: 5s
tests:
  # The troubles begin right after the scrape at 0 s. One of them lasts for only two scrapes.
  - interval: 15s
    input_series:
      - {series: 'up{job="headrace-console"}', values: 1x7 0x9}
      - {series: 'headrace_trouble{code="queue.stalled",severity="critical",subject="a"}', values: _ 1x4 stale}
      - {series: 'headrace_trouble{code="relay.dead",severity="warning",subject="b"}', values: _ 1x4 stale}
      - {series: 'headrace_trouble{code="node.silent",severity="warning",subject="c"}', values: _ 1 1 stale}
    promql_expr_test:
      - expr: &firing sum by (alertname, severity, subject) (ALERTS{alertstate="firing"})
        eval_time: 50s
        exp_samples:
          - {labels: '{alertname="HeadraceCritical",severity="critical",subject="a"}', value: 1}
          - {labels: '{alertname="HeadraceWarning",severity="warning",subject="b"}', value: 1}
      - {expr: *firing, eval_time: 95s, exp_samples: []}
      - expr: *firing
        eval_time: 170s
        exp_samples: &unknown
          - {labels: '{alertname="HeadraceStatusUnknown",severity="critical"}', value: 1}
  # The scrape job is missing, or has another name.
  - interval: 15s
    promql_expr_test:
      - {expr: *firing, eval_time: 50s, exp_samples: *unknown}
