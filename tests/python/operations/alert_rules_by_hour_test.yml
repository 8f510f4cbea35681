# Like alert_rules_test.yml, for rules that need days. Steps of a minute would take many seconds.
rule_files:
  - ../../../tools/monitoring/headrace-alerts.yml
evaluation_interval: 1h
tests:
  - name: A backup is old after two days, and a missing backup is not
    interval: 1h
    input_series:
      - series: headrace_store_last_backup_timestamp_seconds{job="headrace", instance="a"}
        values: 3600x50
      - series: headrace_store_last_backup_timestamp_seconds{job="headrace", instance="b"}
        values: 0x50
    alert_rule_test:
      - {eval_time: 49h, alertname: HeadraceBackupOld, exp_alerts: []}
    promql_expr_test:
      - expr: sum by (instance, severity) (ALERTS{alertname="HeadraceBackupOld", alertstate="firing"})
        eval_time: 50h
        exp_samples:
          - {labels: '{instance="a", severity="warning"}', value: 1}
