# A cluster on Kind. Kind has no load balancers, so each server uses node ports. On Linux, your machine can reach the nodes'
# addresses, and you need nothing else.
#
# With Docker Desktop, it cannot. Create the Kind cluster with the ports below mapped to your machine, and give the machine a
# name in its hosts file. Do not use localhost, because the servers would treat the client as one inside Kubernetes:
#
#   kind: Cluster
#   apiVersion: kind.x-k8s.io/v1alpha4
#   nodes:
#     - role: control-plane
#       extraPortMappings:
#         - {containerPort: 30400, hostPort: 30400, listenAddress: 127.0.0.1}
#         - {containerPort: 30480, hostPort: 30480, listenAddress: 127.0.0.1}
#         - {containerPort: 30490, hostPort: 30490, listenAddress: 127.0.0.1}
#         # and so on with 30401, 30481 and 30491, and with 30402, 30482 and 30492
apiVersion: proglog.io/v1alpha1
kind: ProgLog
metadata:
  name: log
spec:
  replicas: 3
  replaceAfter: 15m # a server whose node is gone for this long gets a new volume on another
  storage:
    size: 1Gi
  access:
    type: NodePort
    overrides:
      - pod: log-0
        rpcNodePort: 30400
        httpNodePort: 30480
        kafkaNodePort: 30490
        # advertisedHost: kind.example.test   # 127.0.0.1 in your hosts file
      - pod: log-1
        rpcNodePort: 30401
        httpNodePort: 30481
        kafkaNodePort: 30491
        # advertisedHost: kind.example.test
      - pod: log-2
        rpcNodePort: 30402
        httpNodePort: 30482
        kafkaNodePort: 30492
        # advertisedHost: kind.example.test
  users:
    - name: alice
  acl:
    rules:
      - {subject: alice, object: orders, actions: [produce, consume]} # the topic of topic.yaml
      - {subject: alice, object: billing, actions: [consume]} # a consumer group
  resources:
    requests: {cpu: 50m, memory: 64Mi}
