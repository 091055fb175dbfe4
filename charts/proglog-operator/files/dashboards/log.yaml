# Grafana's panels for one log. templates/_dashboards.tpl makes a dashboard of it: three panels in a line, queries as Prometheus takes them.
title: ProgLog
uid: proglog-log
description: One log. Its servers are scraped by spec.monitoring.podMonitor.
variables:
  - {name: job, label: Log, query: "label_values(proglog_raft_voters, job)"}
  - {name: by, label: Servers by, options: [pod, instance]}
rows:
  - title: The cluster
    panels:
      - title: Who leads
        description: One server at a time. While none does, nothing can be produced.
        queries:
          - {expr: 'max by ($by) (proglog_raft_is_leader{job="$job"})', legend: "{{$by}}"}
      - title: Voters that know a leader
        description: Fewer than all for more than a few seconds is a server that is cut off, or no quorum.
        queries:
          - {expr: 'sum(proglog_raft_has_leader{job="$job"})', legend: know a leader}
          - {expr: 'max(proglog_raft_voters{job="$job"})', legend: voters}
      - title: Elections in an hour
        description: More than restarts explain is a slow machine or network. A longer election-timeout helps.
        queries:
          - {expr: 'sum by ($by) (increase(proglog_raft_elections_total{job="$job"}[1h]))', legend: "{{$by}}"}
  - title: Records
    panels:
      - title: Produced
        unit: ops
        description: Records that became durable on a quorum, a second.
        queries:
          - {expr: 'sum(rate(proglog_log_appended_records_total{job="$job"}[$__rate_interval]))', legend: records}
      - title: Produced bytes
        unit: Bps
        description: As each server writes them, encoded and compressed.
        queries:
          - {expr: 'sum by ($by) (rate(proglog_log_appended_bytes_total{job="$job"}[$__rate_interval]))', legend: "{{$by}}"}
      - title: Refused
        unit: ops
        description: Records that producers were told are not in the log, and requests that no rule permits.
        queries:
          - {expr: 'sum(rate(proglog_log_rejected_records_total{job="$job"}[$__rate_interval]))', legend: records}
          - {expr: 'sum(rate(proglog_access_decisions_total{job="$job",decision="denied"}[$__rate_interval])) or vector(0)', legend: requests denied}
  - title: Waiting
    panels:
      - title: Until a record is committed
        unit: s
        description: From a proposal to a quorum's disks, as the leader sees it. It is what producers wait for.
        queries:
          - {expr: 'histogram_quantile(0.5, sum by (le) (rate(proglog_raft_commit_duration_seconds_bucket{job="$job"}[$__rate_interval])))', legend: half}
          - {expr: 'histogram_quantile(0.99, sum by (le) (rate(proglog_raft_commit_duration_seconds_bucket{job="$job"}[$__rate_interval])))', legend: 99 of 100}
      - title: Until a disk has written
        unit: s
        description: One write with its fdatasync, 99 of 100. Beyond 100 ms the disk holds up the log.
        queries:
          - {expr: 'histogram_quantile(0.99, sum by (le, $by) (rate(proglog_log_flush_duration_seconds_bucket{job="$job"}[$__rate_interval])))', legend: "{{$by}}"}
      - title: Until a call is answered
        unit: s
        description: Calls with one answer, 99 of 100.
        queries:
          - {expr: 'histogram_quantile(0.99, sum by (le, grpc_method) (rate(grpc_server_handling_seconds_bucket{job="$job",grpc_type="unary"}[$__rate_interval]))) >= 0', legend: "{{grpc_method}}"}
  - title: Headroom
    panels:
      - title: Disk
        unit: percentunit
        max: 1
        description: >-
          The share of time in which a disk writes. The leader's at 100 % is no limit yet: batches grow then, and each record waits longer. When the
          queue beside it grows too, the log takes no more.
        queries:
          - {expr: 'sum by ($by) (rate(proglog_log_flush_duration_seconds_sum{job="$job"}[$__rate_interval]))', legend: "{{$by}}"}
      - title: Queue before the disk
        unit: percentunit
        max: 1
        description: Of the 64 MiB that may wait for a disk. Full, producers are refused with RESOURCE_EXHAUSTED.
        queries:
          - {expr: 'max by ($by) (proglog_log_queued_bytes{job="$job"}) / 67108864', legend: "{{$by}}"}
      - title: Processors
        unit: short
        description: How many a server keeps busy. Compare it with what its container may use.
        queries:
          - {expr: 'sum by ($by) (rate(process_cpu_seconds_total{job="$job"}[$__rate_interval]))', legend: "{{$by}}"}
  - title: Copies
    panels:
      - title: Entries that followers lack
        description: As the leader knows. One that stays behind is down, or too slow for what is produced.
        queries:
          - {expr: 'max by (member) (proglog_raft_follower_lag_entries{job="$job"})', legend: "{{member}}"}
      - title: Followers that answer
        queries:
          - {expr: 'max by (member) (proglog_raft_follower_active{job="$job"})', legend: "{{member}}"}
      - title: Between the servers
        unit: Bps
        queries:
          - {expr: 'sum by ($by) (rate(proglog_peer_sent_bytes_total{job="$job"}[$__rate_interval]))', legend: "{{$by}}"}
  - title: What is kept
    panels:
      - title: Size of the log
        unit: bytes
        description: As of the last look of retention.
        queries:
          - {expr: 'max by ($by) (proglog_log_bytes{job="$job"})', legend: "{{$by}}"}
      - title: Records
        queries:
          - {expr: 'max by ($by) (proglog_log_end_offset{job="$job"} - proglog_log_start_offset{job="$job"})', legend: "{{$by}}"}
      - title: Removed by retention
        unit: Bps
        queries:
          - {expr: 'sum by ($by) (rate(proglog_log_removed_bytes_total{job="$job"}[$__rate_interval]))', legend: "{{$by}}"}
  - title: Clients and processes
    panels:
      - title: Calls that failed
        unit: ops
        description: Internal and DataLoss should never be seen.
        queries:
          - {expr: 'sum by (grpc_code) (rate(grpc_server_handled_total{job="$job",grpc_code!~"OK|Canceled"}[$__rate_interval])) or vector(0)', legend: "{{grpc_code}}"}
      - title: Connections of clients
        queries:
          - {expr: 'max by ($by) (grpc_server_connections{job="$job"})', legend: "{{$by}}"}
      - title: Memory
        unit: bytes
        queries:
          - {expr: 'max by ($by) (process_resident_memory_bytes{job="$job"})', legend: "{{$by}}"}
