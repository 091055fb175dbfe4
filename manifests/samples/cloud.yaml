# A cluster in a cloud: three servers in three zones, on fast volumes, each behind a load balancer that admits known addresses.
# Its users have different permissions. Keep the parts that apply to your cloud.
apiVersion: proglog.io/v1alpha1
kind: ProgLog
metadata:
  name: orders
spec:
  replicas: 3
  replaceAfter: 15m # a server whose node is gone for this long gets a new volume on another
  log:
    # A volume needs 1.5 times the retained data, plus nine segments; see docs/operating/sizing.md. Topics with a retention of
    # their own, and compacted ones, come on top of this limit.
    retentionBytes: 85899345920 # 80 GiB
    retentionAge: 336h
  storage:
    size: 160Gi # also leaves room for topics to exceed retentionBytes by a quarter
    growTo: 500Gi # the volumes grow when they run low on space; the class needs allowVolumeExpansion
    # The class needs volumeBindingMode: WaitForFirstConsumer, so that each volume is created in the zone of its pod.
    # On Amazon EKS, you must create it first; see docs/kubernetes/install.md#amazon-eks.
    storageClassName: gp3 # Google: premium-rwo; Azure: managed-csi-premium
    retention:
      whenDeleted: Retain
  access:
    type: LoadBalancer
    # annotations:
    #   AWS, with the AWS Load Balancer Controller: a network load balancer, straight to the pods, that keeps clients' addresses
    #   service.beta.kubernetes.io/aws-load-balancer-type: external
    #   service.beta.kubernetes.io/aws-load-balancer-nlb-target-type: ip
    #   service.beta.kubernetes.io/aws-load-balancer-scheme: internet-facing
    #   service.beta.kubernetes.io/aws-load-balancer-target-group-attributes: preserve_client_ip.enabled=true
    #   (with proxyProtocolFrom, set that to false; see docs/reference/kubernetes.md#the-proxy-protocol-on-aws)
    #   Google: only inside the network
    #   networking.gke.io/load-balancer-type: Internal
    #   Azure: only inside the network
    #   service.beta.kubernetes.io/azure-load-balancer-internal: "true"
    loadBalancerSourceRanges: [203.0.113.0/24]
    # Preserves the clients' addresses, which networkPolicy below checks.
    externalTrafficPolicy: Local
    # loadBalancerClass: service.k8s.aws/nlb
    # Names that outlive the load balancers. They are advertised to clients and put into the certificates. Without them,
    # clients get the load balancers' own addresses.
    # overrides:
    #   - pod: orders-0
    #     advertisedHost: orders-0.example.com
    #     annotations: {external-dns.alpha.kubernetes.io/hostname: orders-0.example.com}
    #   - pod: orders-1
    #     advertisedHost: orders-1.example.com
    #     annotations: {external-dns.alpha.kubernetes.io/hostname: orders-1.example.com}
    #   - pod: orders-2
    #     advertisedHost: orders-2.example.com
    #     annotations: {external-dns.alpha.kubernetes.io/hostname: orders-2.example.com}
  users:
    # These actions apply only to the built-in topic `log`, and admin to the cluster. The rules below cover the other topics.
    - name: shop # may produce and consume
    - name: billing
      actions: [consume]
    - name: oncall
      actions: [produce, consume, admin]
  acl:
    rules:
      # A subject is a user's name, or the common name of another certificate. An object is a topic, a group or a transactional ID.
      - {subject: shop, object: shop.*, actions: [produce, consume]}
      - {subject: billing, object: shop.*, actions: [consume]}
      - {subject: billing, object: billing, actions: [consume]} # its consumer group
      - {subject: oncall, object: "**", actions: [produce, consume, admin]} # every name
      - {subject: auditor.example.com, object: "**", actions: [consume]}
      # A denial overrides every permission.
      - {subject: billing, object: shop.cards, actions: [consume], effect: Deny}
  resources:
    requests: {cpu: "1", memory: 2Gi}
    limits: {memory: 4Gi}
  # A server stays Pending if it would make the spread over the zones uneven.
  topologySpreadConstraints:
    - maxSkew: 1
      topologyKey: topology.kubernetes.io/zone
      whenUnsatisfiable: DoNotSchedule
      labelSelector:
        matchLabels:
          app.kubernetes.io/name: proglog
          app.kubernetes.io/instance: orders
  # Name a priority class of your own. Without one, Kubernetes evicts servers as readily as any other pod.
  # priorityClassName: important
  networkPolicy:
    # Who can reach the servers, from inside and outside. On AWS, add the load balancers' subnets, from which they probe the pods.
    clients:
      - ipBlock: {cidr: 203.0.113.0/24}
      # Kubernetes gives namespaces this label from 1.21 on; before, label the namespace yourself.
      - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: shop}}
  monitoring:
    podMonitor: true # needs the Prometheus operator, and monitoring.podMonitors in the operator's chart
    podMonitorLabels: {release: prometheus}
