apiVersion: v2
name: proglog-operator
description: Runs ProgLog commit logs on Kubernetes from resources of kind ProgLog
type: application
version: 0.6.0
appVersion: 0.6.0
kubeVersion: ">=1.20.0-0"
keywords: [commit-log, operator, raft]
