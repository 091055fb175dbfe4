# A log of cluster version 3, and a mirror into it. Use it only for data that you can lose.
#
#   kubectl create secret generic old-kafka --from-file=client.properties --from-file=ca.pem
apiVersion: proglog.io/v1alpha1
kind: ProgLog
metadata:
  name: log
spec:
  versionDelay: 0s
  env:
    - {name: PROGLOG_UNRELEASED_VERSION_3, value: "true"}
---
apiVersion: proglog.io/v1alpha1
kind: ProgLogMirror
metadata:
  name: shop
spec:
  log: {name: log}
  source:
    bootstrapServers: ["kafka-0.example.com:9093", "kafka-1.example.com:9093"]
    secret: old-kafka
  topics: 'shop\..*'
  groups: 'shop-.*'
  rate: 20MB
