# Grafana's panels for the operator and all logs that it serves; see log.yaml.
title: ProgLog operator
uid: proglog-operator
description: All logs, and the operator that keeps them. It is scraped by the chart's monitoring.podMonitor.
variables: []
rows:
  - title: Logs
    panels:
      - title: Ready
        queries:
          - {expr: 'sum(proglog_operator_ready)', legend: ready}
          - {expr: 'count(proglog_operator_ready)', legend: all}
      - title: Logs that are not ready
        description: "`kubectl -n NAMESPACE get plog NAME -o wide` says why."
        queries:
          - {expr: '(proglog_operator_ready == 0) or vector(0)', legend: "{{namespace}}/{{name}}"}
      - title: Logs without a leader
        description: Nothing can be produced to them.
        queries:
          - {expr: '(proglog_operator_has_leader == 0) or vector(0)', legend: "{{namespace}}/{{name}}"}
      - title: Voters that are away
        queries:
          - {expr: 'sum by (namespace, name) (proglog_operator_members{role="voter"} - proglog_operator_members_ready{role="voter"})', legend: "{{namespace}}/{{name}}"}
      - title: Longest wait of a step
        unit: s
        description: Of a plan that is held back. `status.plan` says by what.
        queries:
          - {expr: 'max by (namespace, name) (proglog_operator_plan_blocked_seconds)', legend: "{{namespace}}/{{name}}"}
      - title: Until the first certificate ends
        unit: s
        queries:
          - {expr: 'min by (namespace, name) (proglog_operator_certificate_expiry_timestamp_seconds) - time()', legend: "{{namespace}}/{{name}}"}
  - title: The operator
    panels:
      - title: Passes
        unit: ops
        queries:
          - {expr: 'sum by (result) (rate(controller_runtime_reconcile_total{controller="proglog"}[$__rate_interval]))', legend: "{{result}}"}
      - title: Failed passes
        unit: ops
        queries:
          - {expr: 'sum(rate(controller_runtime_reconcile_errors_total{controller="proglog"}[$__rate_interval]))', legend: failed}
      - title: Time of a pass
        unit: s
        description: 99 of 100.
        queries:
          - {expr: 'histogram_quantile(0.99, sum by (le) (rate(controller_runtime_reconcile_time_seconds_bucket{controller="proglog"}[$__rate_interval]))) >= 0', legend: 99 of 100}
      - title: Logs that wait for a pass
        queries:
          - {expr: 'sum(workqueue_depth{name="proglog"} and on (instance) leader_election_master_status == 1)', legend: wait}
      - title: Requests to the API server
        unit: ops
        queries:
          - {expr: 'sum by (code) (rate(rest_client_requests_total[$__rate_interval]))', legend: "{{code}}"}
      - title: Pods that act
        description: One. The others wait for its Lease.
        queries:
          - {expr: 'sum by (name) (leader_election_master_status)', legend: "{{name}}"}
