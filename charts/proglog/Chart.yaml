apiVersion: v2
name: proglog
description: One ProgLog commit log, run by the ProgLog operator
type: application
version: 0.6.0
appVersion: 0.6.0
kubeVersion: ">=1.20.0-0"
keywords: [commit-log, raft]
