# Alerts for all troubles of `headrace status`. Name the scrape job of the console "headrace-console".
groups:
  - name: headrace-status
    interval: 5s
    rules:
      - alert: HeadraceCritical
        expr: headrace_trouble{severity="critical"}
        for: 30s
        annotations: &trouble
          summary: "{{ $labels.subject }} has the trouble {{ $labels.code }}."
          description: Run `headrace status`, or open the console, for the cause and the remedies.
      - alert: HeadraceWarning
        expr: headrace_trouble{severity="warning"}
        for: 30s
        annotations: *trouble
      - alert: HeadraceStatusUnknown
        expr: up{job="headrace-console"} == 0 or absent(up{job="headrace-console"})
        for: 45s
        labels: {severity: critical}
        annotations:
          summary: Prometheus gets no status from the console, so no trouble can raise an alert.
          description: Check the console, its node and the token. The page Targets of Prometheus has the error.
