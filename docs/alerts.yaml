# Example Prometheus alert rules. Use one scrape job, named outbox or outbox-*, per set of databases.
groups:
  - name: outbox
    rules:
      - alert: OutboxRunnerDown
        expr: max by (job) (up{job=~"outbox.*"}) == 0 or absent(up{job=~"outbox.*"})
        for: 5m
        annotations:
          summary: No runner is responding
      - alert: OutboxDatabaseUnreachable
        expr: outbox_source_up == 0
        for: 2m
        annotations:
          summary: "{{ $labels.instance }} cannot read source {{ $labels.source }}"
      - alert: OutboxNeedsAttention
        expr: max by (job, source) (outbox_needs_attention) == 1
        for: 10m
        annotations:
          summary: "Source {{ $labels.source }} has a problem; run outbox status"
      - alert: OutboxDeliveryLag
        expr: >
          histogram_quantile(0.95,
            max by (job, source, kind, le) (rate(outbox_delivery_lag_seconds_bucket[10m]))) > 60
        for: 10m
        annotations:
          summary: "Attempts of kind {{ $labels.kind }} start over a minute late"
