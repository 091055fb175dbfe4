# Grafana's panels for the topics of one log; log.yaml explains the format.
title: ProgLog topics
uid: proglog-topics
description: The topics of one log. Each panel shows the 20 largest of those that are selected.
variables:
  - {name: job, label: Log, query: "label_values(proglog_raft_voters, job)"}
  - {name: topic, label: Topics, query: 'label_values(proglog_topic_produced_records_total{job="$job"}, topic)', many: true}
  - {name: by, label: Servers by, options: [pod, instance]}
rows:
  - title: Produced
    panels:
      - title: Records produced
        unit: ops
        description: Committed, through any protocol. A retry that was recognized is not counted again.
        queries:
          - {expr: 'topk(20, sum by (topic) (rate(proglog_topic_produced_records_total{job="$job",topic=~"$topic"}[$__rate_interval])))', legend: "{{topic}}"}
      - title: Bytes produced
        unit: Bps
        description: As producers send them, so a compressed batch counts with its compressed size.
        queries:
          - {expr: 'topk(20, sum by (topic) (rate(proglog_topic_produced_bytes_total{job="$job",topic=~"$topic"}[$__rate_interval])))', legend: "{{topic}}"}
      - title: Requests refused in 10 minutes
        description: To produce or to consume. A topic has a series only after its first refusal.
        queries:
          # increase() misses the first value of a new series.
          - expr: >-
              topk(20, sum by (topic, reason) (
              (proglog_topic_refusals_total{job="$job",topic=~"$topic"} unless proglog_topic_refusals_total{job="$job"} offset 10m)
              or increase(proglog_topic_refusals_total{job="$job",topic=~"$topic"}[10m])))
            legend: "{{topic}}: {{reason}}"
  - title: Consumed
    panels:
      - title: Records consumed
        unit: ops
        description: Sent to consumers by all servers. A record that three groups read counts three times.
        queries:
          - {expr: 'topk(20, sum by (topic) (rate(proglog_topic_consumed_records_total{job="$job",topic=~"$topic"}[$__rate_interval])))', legend: "{{topic}}"}
      - title: Bytes consumed
        unit: Bps
        queries:
          - {expr: 'topk(20, sum by (topic) (rate(proglog_topic_consumed_bytes_total{job="$job",topic=~"$topic"}[$__rate_interval])))', legend: "{{topic}}"}
      - title: Bytes consumed from each server
        unit: Bps
        description: Any server can serve reads. Kafka's consumers use the leader unless they name a rack.
        queries:
          - {expr: 'sum by ($by) (rate(proglog_topic_consumed_bytes_total{job="$job",topic=~"$topic"}[$__rate_interval]))', legend: "{{$by}}"}
  - title: Kept
    panels:
      - title: Size
        unit: bytes
        description: On one disk. Every server has a copy.
        queries:
          - {expr: 'topk(20, max by (topic) (proglog_topic_kept_bytes{job="$job",topic=~"$topic"}))', legend: "{{topic}}"}
      - title: Lag of the slowest group
        unit: s
        description: The age of the oldest record that some consumer group has yet to read.
        queries:
          - {expr: 'topk(20, max by (topic) (proglog_group_lag_seconds{job="$job",topic=~"$topic"}))', legend: "{{topic}}"}
      - title: Topics that are not shown
        description: Above 0, raise max-metric-series or delete unused topics.
        queries:
          - {expr: 'max(proglog_metrics_omitted{job="$job",kind="topics"})', legend: topics}
