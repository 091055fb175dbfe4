# A cluster of three servers, each with its own load balancer for clients outside Kubernetes. The operator issues the
# certificates, and puts that of the user alice into the Secret log-user-alice.
apiVersion: proglog.io/v1alpha1
kind: ProgLog
metadata:
  name: log
spec:
  replicas: 3 # tolerates the loss of one
  replaceAfter: 15m # a server whose node is gone for this long gets a new volume on another
  storage:
    size: 1Gi
  resources:
    requests: # without them a busy node gives the servers almost no CPU time
      cpu: 100m
      memory: 128Mi
  access:
    type: LoadBalancer # NodePort or ClusterIP if your Kubernetes has no load balancers
  users:
    - name: alice # may produce to the topic `log`, and consume it
  acl:
    rules:
      - {subject: alice, object: orders, actions: [produce, consume]} # the topic of topic.yaml
      - {subject: alice, object: billing, actions: [consume]} # a consumer group
