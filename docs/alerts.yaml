# Example Prometheus alert rules.
# For `run --listen`, use one scrape job, named outbox or outbox-*, per set of databases.
# For node_exporter, write a file such as outbox.prom every minute. The job can have any name.
groups:
  - name: outbox
    rules:
      - alert: OutboxRunnerDown
        # No scraped runner answers, a database has no runner, a textfile is stale or has
        # disappeared within the last hour, or there are no metrics at all.
        # If your application only drains, alert on outbox_oldest_due_seconds in place of
        # outbox_runner_active, which is always 0 then.
        expr: >
          max by (job) (up{job=~"outbox.*"}) == 0
          or outbox_runner_active == 0
          or time() - max_over_time(node_textfile_mtime_seconds{file=~".*outbox[^/]*"}[1h]) > 180
          or absent(up{job=~"outbox.*"} or outbox_source_up)
        for: 5m
        annotations:
          summary: No runner is active, or its metrics are missing or stale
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
      - alert: OutboxFailingSeries
        # The messages of a schedule or job replace each other, so they leave no dead letter.
        expr: max by (job, source) (outbox_failing_series) > 0
        annotations:
          summary: "A schedule or job of source {{ $labels.source }} keeps failing; run outbox status"
      # These two merge the processes of a scrape job, so that the series outlast a deploy.
      # Each textfile keeps its own series.
      - record: source:outbox_source_up:max
        expr: >
          max by (job, source) (outbox_source_up{job=~"outbox.*"})
          or outbox_source_up{job!~"outbox.*"}
      - record: kind:outbox_dead_letters:max
        expr: >
          max by (job, source, kind, reason) (outbox_dead_letters_total{job=~"outbox.*"})
          or outbox_dead_letters_total{job!~"outbox.*"}
      - alert: OutboxDeadLetters
        # Within the last hour, the counter was lower, or it was missing although the database
        # could be read. The second case is a kind whose very first message was dead-lettered.
        expr: >
          kind:outbox_dead_letters:max > min_over_time(kind:outbox_dead_letters:max[1h])
          or (
            kind:outbox_dead_letters:max > 0
            and count_over_time(kind:outbox_dead_letters:max[1h])
              < ignoring (kind, reason) group_left sum_over_time(source:outbox_source_up:max[1h]))
        annotations:
          summary: "A message of kind {{ $labels.kind }} was dead-lettered ({{ $labels.reason }})"
