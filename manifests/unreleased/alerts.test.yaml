# Each alert fires for the mirror that is named after it, and none for `well` and `falling`. promtool reads no PrometheusRule:
#
#   sed '1,/^spec:/d' alerts.yaml > /tmp/rules.yaml && cp alerts.test.yaml /tmp && promtool test rules /tmp/alerts.test.yaml
rule_files: [rules.yaml]
tests:
  - interval: 1m
    input_series:
      - {series: 'proglog_mirror_report_timestamp_seconds{mirror="well"}', values: 0+60x60}
      - {series: 'proglog_mirror_stalled_partitions{mirror="well"}', values: 0x56 1 1 0 0}
      - {series: 'proglog_mirror_lag_offsets{mirror="well"}', values: 500x60}
      - {series: 'proglog_mirror_late_offsets{mirror="well"}', values: 0x60}
      - {series: 'proglog_mirror_lag_offsets{mirror="falling"}', values: 900000-1000x60}
      - {series: 'proglog_mirror_report_timestamp_seconds{mirror="silent"}', values: 0+60x50 3000x9}
      # Across an election.
      - {series: 'proglog_mirror_stalled_partitions{mirror="stalled",pod="log-0"}', values: 2x57 stale}
      - {series: 'proglog_mirror_stalled_partitions{mirror="stalled",pod="log-1"}', values: _x58 2x2}
      - {series: 'proglog_mirror_lag_offsets{mirror="behind"}', values: 20000+100x60}
      - {series: 'proglog_mirror_late_offsets{mirror="late"}', values: 0x58 3 3}
    promql_expr_test:
      - expr: count by (alertname, mirror) (ALERTS{alertstate="firing"})
        eval_time: 60m
        exp_samples:
          - {labels: '{alertname="ProgLogMirrorSilent",mirror="silent"}', value: 1}
          - {labels: '{alertname="ProgLogMirrorStalled",mirror="stalled"}', value: 1}
          - {labels: '{alertname="ProgLogMirrorLagNotFalling",mirror="behind"}', value: 1}
          - {labels: '{alertname="ProgLogMirrorLateProducers",mirror="late"}', value: 1}
