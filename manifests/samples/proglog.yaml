# One log on three servers, each reached from outside the cluster through a load balancer of its own, with certificates that
# the operator issues. The Secret log-user-alice has those of its one client.
apiVersion: proglog.io/v1alpha1
kind: ProgLog
metadata:
  name: log
spec:
  replicas: 3 # bear the loss of one
  replaceAfter: 15m # a server whose node is gone for this long gets a new volume on another
  storage:
    size: 1Gi
  resources:
    requests: # without them a busy node gives the servers next to no processor time
      cpu: 100m
      memory: 128Mi
  access:
    type: LoadBalancer # NodePort or ClusterIP where the cluster has no load balancers
  users:
    - name: alice # may produce to the topic `log`, and consume it
  acl:
    rules:
      - {subject: alice, object: orders, actions: [produce, consume]} # the topic of topic.yaml
      - {subject: alice, object: billing, actions: [consume]} # a consumer group
