# Grafana's panels for the queues of one log; log.yaml explains the format.
title: ProgLog queues
uid: proglog-queues
description: The queues of one log. Each panel shows the 20 largest of those that are selected.
variables:
  - {name: job, label: Log, query: "label_values(proglog_raft_voters, job)"}
  - {name: queue, label: Queues, query: 'label_values(proglog_queue_blocked{job="$job"}, queue)', many: true}
# The leader alone reports queues. While it changes, two servers may have a series, so queries take the larger one.
rows:
  - title: Unfinished records
    panels:
      - title: Age of the oldest
        unit: s
        description: The estimated time since the oldest unfinished record was appended. It includes the queue's delay.
        queries:
          - {expr: 'topk(20, max by (queue, topic) (proglog_queue_oldest_age_seconds{job="$job",queue=~"$queue"}))', legend: "{{queue}}: {{topic}}"}
      - title: Waiting
        description: These records wait for a worker, for the queue's delay, or for an earlier record of their key.
        queries:
          - {expr: 'topk(20, max by (queue, topic) (proglog_queue_unfinished_records{job="$job",queue=~"$queue",state="waiting"}))', legend: "{{queue}}: {{topic}}"}
      - title: Locked, in backoff and retired
        description: Workers hold the locked records. Those in backoff wait for a retry, and retired ones for their dead letters.
        queries:
          - {expr: 'topk(20, max by (queue, topic, state) (proglog_queue_unfinished_records{job="$job",queue=~"$queue",state!="waiting"}))', legend: "{{queue}}: {{topic}} {{state}}"}
  - title: Outcomes
    panels:
      - title: Accepted
        unit: ops
        description: The records that workers accept each second.
        queries:
          - {expr: 'topk(20, max by (queue, topic) (rate(proglog_queue_finished_records_total{job="$job",queue=~"$queue",outcome="accepted"}[$__rate_interval])))', legend: "{{queue}}: {{topic}}"}
      - title: Dead, dropped and expired in 10 minutes
        description: Dropped records failed without a dead-letter topic, and expired ones were deleted before they were finished.
        queries:
          - {expr: 'topk(20, round(increase(max by (queue, topic, outcome) (proglog_queue_finished_records_total{job="$job",queue=~"$queue",outcome!="accepted"})[10m:30s])))', legend: "{{queue}}: {{topic}} {{outcome}}"}
      - title: Blocked
        description: At 1, the queue cannot deliver records or write dead letters, and logctl queues describe says why.
        queries:
          - {expr: 'topk(20, max by (queue) (proglog_queue_blocked{job="$job",queue=~"$queue"}))', legend: "{{queue}}"}
