# Alerts on mirrors; alerts.test.yaml tests them. Only the leader has the gauges, so the rules drop the pod: an election must not
# restart their clocks. A mirror without topics has no gauges.
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: proglog-mirrors
spec:
  groups:
    - name: proglog-mirrors
      rules:
        - alert: ProgLogMirrorSilent
          expr: time() - max by (namespace, job, mirror) (proglog_mirror_report_timestamp_seconds) > 60
          for: 4m
          labels: {severity: warning}
          annotations:
            summary: "The copier of mirror {{ $labels.namespace }}/{{ $labels.mirror }} has not reported for 5 minutes."
        - alert: ProgLogMirrorStalled
          expr: max by (namespace, job, mirror) (proglog_mirror_stalled_partitions) > 0
          for: 5m
          labels: {severity: warning}
          annotations:
            summary: "Mirror {{ $labels.namespace }}/{{ $labels.mirror }} does not copy {{ $value }} partitions."
        # A copy of a busy source is always a little behind: 10,000 offsets are let pass. The least lag of the last quarter of an hour is
        # compared with that of the one before, because single samples go up and down.
        - alert: ProgLogMirrorLagNotFalling
          expr: |
            min by (namespace, job, mirror) (min_over_time(proglog_mirror_lag_offsets[15m])) > 10000
            >= min by (namespace, job, mirror) (min_over_time(proglog_mirror_lag_offsets[15m] offset 15m))
          for: 15m
          labels: {severity: warning}
          annotations:
            summary: "Mirror {{ $labels.namespace }}/{{ $labels.mirror }} is {{ $value }} offsets behind and does not catch up."
        - alert: ProgLogMirrorLateProducers
          expr: max by (namespace, job, mirror) (proglog_mirror_late_offsets) > 0
          labels: {severity: critical}
          annotations:
            summary: "Producers wrote to the source of mirror {{ $labels.namespace }}/{{ $labels.mirror }} after promotion; those records are not copied."
