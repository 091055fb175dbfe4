# A queue on the topic of topic.yaml, and a topic for its dead letters. `kubectl get plogqueue` shows whether it is in place.
apiVersion: proglog.io/v1alpha1
kind: ProgLogQueue
metadata:
  name: shipping
spec:
  log:
    name: log
  topics: [orders]
  deadLetterTopic: shipping.dead
  config:
    share.delivery.count.limit: 10
---
apiVersion: proglog.io/v1alpha1
kind: ProgLogTopic
metadata:
  name: shipping.dead
spec:
  log:
    name: log
  config:
    errors.deadletterqueue.group.enable: true
