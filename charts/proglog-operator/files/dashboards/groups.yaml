# Grafana's panels for the consumer groups of one log; log.yaml explains the format.
title: ProgLog consumer groups
uid: proglog-groups
description: The consumer groups of one log. Each panel shows the 20 largest of those that are selected.
variables:
  - {name: job, label: Log, query: "label_values(proglog_raft_voters, job)"}
  - {name: group, label: Groups, query: 'label_values(proglog_group_members{job="$job"}, group)', many: true}
  - {name: topic, label: Topics, query: 'label_values(proglog_group_lag_records{job="$job",group=~"$group"}, topic)', many: true}
# The leader alone reports groups. While it changes, two servers may have a series, so queries take the larger one.
rows:
  - title: Lag
    panels:
      - title: Lag in time
        unit: s
        description: The estimated age of the oldest record that a group has yet to read. A group that keeps up stays near its commit interval.
        queries:
          - {expr: 'topk(20, max by (group, topic) (proglog_group_lag_seconds{job="$job",group=~"$group",topic=~"$topic"}))', legend: "{{group}}: {{topic}}"}
      - title: Lag in records
        description: Summed over the partitions, as kafka-consumer-groups counts it.
        queries:
          - {expr: 'topk(20, max by (group, topic) (proglog_group_lag_records{job="$job",group=~"$group",topic=~"$topic"}))', legend: "{{group}}: {{topic}}"}
      - title: Falling behind by
        unit: ops
        description: How fast the lag in records has grown in the last 5 minutes. 0 for a group that keeps up or catches up.
        queries:
          - {expr: 'topk(20, clamp_min(max by (group, topic) (deriv(proglog_group_lag_records{job="$job",group=~"$group",topic=~"$topic"}[5m])), 0))', legend: "{{group}}: {{topic}}"}
  - title: Retention
    panels:
      - title: Retention used
        unit: percentunit
        description: By the oldest unread record, of the topic's age or size. From 100% on, retention may delete it.
        queries:
          - {expr: 'topk(20, max by (group, topic) (proglog_group_retention_used_ratio{job="$job",group=~"$group",topic=~"$topic"}))', legend: "{{group}}: {{topic}}"}
      - title: Records lost
        description: Deleted before the group read them. It returns to 0 when the group commits a later offset.
        queries:
          - {expr: 'topk(20, max by (group, topic) (proglog_group_lost_records{job="$job",group=~"$group",topic=~"$topic"}))', legend: "{{group}}: {{topic}}"}
      - title: Groups that are not shown
        description: Above 0, raise max-metric-series or delete unused groups.
        queries:
          - {expr: 'max(proglog_metrics_omitted{job="$job",kind="groups"})', legend: groups}
  - title: Members
    panels:
      - title: Members
        description: Consumers that assign partitions to themselves are no members.
        queries:
          - {expr: 'topk(20, max by (group) (proglog_group_members{job="$job",group=~"$group"}))', legend: "{{group}}"}
      - title: Rebalances in 10 minutes
        description: More than deployments explain are consumers that crash, or take longer than max.poll.interval.ms.
        queries:
          - {expr: 'topk(20, round(increase(max by (group) (proglog_group_rebalances_total{job="$job",group=~"$group"})[10m:30s])))', legend: "{{group}}"}
      - title: Lag of groups without members
        description: Their consumers are down, or they are abandoned, or they assign partitions to themselves.
        queries:
          - expr: >-
              topk(20, sum by (group) (max by (group, topic) (proglog_group_lag_records{job="$job",group=~"$group",topic=~"$topic"}))
              and max by (group) (proglog_group_members{job="$job"}) == 0)
            legend: "{{group}}"
