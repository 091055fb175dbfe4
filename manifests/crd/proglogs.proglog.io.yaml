apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: proglogs.proglog.io
spec:
  group: proglog.io
  scope: Namespaced
  names:
    kind: ProgLog
    listKind: ProgLogList
    plural: proglogs
    singular: proglog
    shortNames: [plog]
    categories: [all, proglog-all]
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
        scale:
          specReplicasPath: .spec.replicas
          statusReplicasPath: .status.replicas
          labelSelectorPath: .status.selector
      additionalPrinterColumns:
        - name: Replicas
          type: integer
          description: The number of servers asked for.
          jsonPath: .spec.replicas
        - name: Ready
          type: integer
          description: The number of ready servers.
          jsonPath: .status.readyReplicas
        - name: Leader
          type: string
          description: The server that accepts new records.
          jsonPath: .status.leader
        - name: Status
          type: string
          description: The reason of the Ready condition, in one word; Serving when all is well.
          jsonPath: .status.conditions[?(@.type=="Ready")].reason
        - name: Address
          type: string
          description: The address of the first server, as configured in spec.access.
          jsonPath: .status.members[0].address
        - name: Message
          type: string
          description: The message of the Ready condition.
          jsonPath: .status.conditions[?(@.type=="Ready")].message
          priority: 1
        - name: Endpoint
          type: string
          description: Where clients inside Kubernetes connect.
          jsonPath: .status.endpoint
          priority: 1
        - name: Image
          type: string
          description: The image of the servers.
          jsonPath: .status.image
          priority: 1
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
      schema:
        openAPIV3Schema:
          description: >-
            A ProgLog is one cluster of servers (logd) that replicate a commit log. They run in a StatefulSet, with a
            Service for each pod. `kubectl explain proglog.spec` describes its settings.
          type: object
          required: [spec]
          x-kubernetes-validations:
            - rule: >-
                !has(self.spec.access) || !has(self.spec.access.overrides) || self.spec.access.overrides.all(o,
                o.pod.startsWith(self.metadata.name) && o.pod.size() == self.metadata.name.size() + 2)
              message: >-
                spec.access.overrides names a pod of another log; this log's pods are its name followed by -0 to -8
            # Only a new ProgLog has no status; the operator refuses the others. One that an earlier release accepted must pass,
            # or older versions of Kubernetes would refuse the status that tells its owner what to do.
            - rule: >-
                has(self.status) ||
                !(has(self.spec.tls) && has(self.spec.tls.mode) && self.spec.tls.mode == 'Disabled' && has(self.spec.kafka) &&
                (has(self.spec.kafka.usersSecret) || has(self.spec.kafka.listeners) &&
                self.spec.kafka.listeners.exists(l, has(l.authentication))))
              message: >-
                kafka.usersSecret and a listener's authentication need certificates, but tls.mode is Disabled: remove
                them, or use Managed or Secrets
          properties:
            apiVersion:
              description: Always proglog.io/v1alpha1.
              type: string
            kind:
              description: Always ProgLog.
              type: string
            metadata:
              type: object
              properties:
                name:
                  description: >-
                    Part of the names and labels of all objects created for the cluster. At most 52 characters, a-z, 0-9
                    and -, starting with a letter.
                  type: string
                  maxLength: 52
                  pattern: '^[a-z]([-a-z0-9]*[a-z0-9])?$'
            # CEL's duration() knows no days or weeks, so the operator checks the range of a duration that has them.
            # Maps are nullable: when a server-side apply takes the last entry out of one, the API server leaves null in its place.
            spec:
              description: >-
                The desired state. Every field is optional; `spec: {}` is a working cluster with three servers. A
                duration is one or more numbers with ms, s, m, h, d or w, such as 7d or 1h30m.
              type: object
              x-kubernetes-validations:
                - rule: >-
                    !has(self.tls) || !has(self.tls.mode) || self.tls.mode != 'Disabled' || ((!has(self.users) ||
                    self.users.size() == 0) && (!has(self.acl) || (!has(self.acl.configMap) && (!has(self.acl.rules) ||
                    self.acl.rules.size() == 0))))
                  message: >-
                    users and acl need certificates, but tls.mode is Disabled: remove them, or use Managed or Secrets
              properties:
                replicas:
                  description: >-
                    The number of voting servers. It is odd: 1 tolerates no failure, 3 tolerate one, 5 tolerate two; an
                    even number would tolerate no more than the odd one below it. Servers are added and removed one at a
                    time, each as a learner first, so that no record is at risk.
                  type: integer
                  format: int32
                  minimum: 1
                  maximum: 9
                  enum: [1, 3, 5, 7, 9]
                  default: 3
                readers:
                  description: >-
                    The number of read replicas, which are additional servers that serve consumers and never vote or
                    lead. Each has all records, and a volume like the others. They need spec.replicas of at least 3.
                    Adding the first read replica or removing the last restarts the voters.
                  type: integer
                  format: int32
                  minimum: 0
                  maximum: 16
                readerPods:
                  description: >-
                    The resources and placement of read replicas. For them, each field replaces the field of the same
                    name in the spec. Changing one restarts only the read replicas.
                  type: object
                  properties:
                    resources:
                      description: Replaces spec.resources.
                      type: object
                      properties:
                        requests:
                          description: What the node reserves for a server, such as `cpu` 500m and `memory` 256Mi.
                          type: object
                          nullable: true
                          maxProperties: 16
                          additionalProperties:
                            x-kubernetes-int-or-string: true
                            maxLength: 32
                            pattern: '^[0-9]+(\.[0-9]+)?(m|Ki|Mi|Gi|Ti|Pi|k|M|G|T|P)?$'
                        limits:
                          description: What a server may use at most. It is killed if it exceeds the memory limit, which must be 256Mi or more.
                          type: object
                          nullable: true
                          maxProperties: 16
                          additionalProperties:
                            x-kubernetes-int-or-string: true
                            maxLength: 32
                            pattern: '^[0-9]+(\.[0-9]+)?(m|Ki|Mi|Gi|Ti|Pi|k|M|G|T|P)?$'
                    nodeSelector:
                      description: Replaces spec.nodeSelector.
                      type: object
                      nullable: true
                      maxProperties: 64
                      additionalProperties:
                        type: string
                        maxLength: 63
                        pattern: '^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$'
                    affinity:
                      description: Replaces spec.affinity.
                      type: object
                      nullable: true
                      x-kubernetes-preserve-unknown-fields: true
                    tolerations:
                      description: Replaces spec.tolerations.
                      type: array
                      maxItems: 64
                      x-kubernetes-list-type: atomic
                      items:
                        description: See the Kubernetes API reference.
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                    topologySpreadConstraints:
                      description: Replaces spec.topologySpreadConstraints.
                      type: array
                      maxItems: 16
                      x-kubernetes-list-type: atomic
                      items:
                        description: See the Kubernetes API reference.
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                    priorityClassName:
                      description: Replaces spec.priorityClassName.
                      type: string
                      minLength: 1
                      maxLength: 253
                      pattern: '^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$'
                hibernated:
                  description: >-
                    True stops all servers but keeps their volumes, certificates and addresses. False starts them again
                    with the same records.
                  type: boolean
                  default: false
                image:
                  description: >-
                    The logd image, of release 0.6.0 or later. Defaults to the one that the operator was started with (--logd-image). Changing it
                    restarts the servers one at a time, the leader last.
                  type: string
                  minLength: 1
                  maxLength: 512
                  pattern: '^\S+$'
                imagePullPolicy:
                  description: >-
                    When the node pulls the image: Always, IfNotPresent or Never. If omitted, Kubernetes decides by the
                    image's tag. Changing it restarts the servers.
                  type: string
                  enum: [Always, IfNotPresent, Never]
                imagePullSecrets:
                  description: Secrets in the same namespace for pulling the image. Changing them restarts the servers.
                  type: array
                  maxItems: 16
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [name]
                  items:
                    description: One Secret of type kubernetes.io/dockerconfigjson.
                    type: object
                    required: [name]
                    properties:
                      name:
                        description: The name of the Secret.
                        type: string
                        minLength: 1
                        maxLength: 253
                        pattern: '^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$'
                logLevel:
                  description: The log level of logd. Changing it restarts the servers.
                  type: string
                  enum: [trace, debug, info, notice, warning, error, critical]
                  default: info
                log:
                  description: >-
                    How the log is stored. Omitted fields use logd's defaults. Changing any of them restarts the
                    servers.
                  type: object
                  default: {}
                  x-kubernetes-validations:
                    - rule: >-
                        !has(self.maxRecordBytes) || self.maxRecordBytes + 1024 <= (has(self.maxStoreBytes) ?
                        self.maxStoreBytes : 67108864)
                      message: maxRecordBytes must be at least 1024 below maxStoreBytes, which defaults to 67108864
                  properties:
                    maxStoreBytes:
                      description: >-
                        The size in bytes at which a segment's store is full and a new segment starts. Topics share
                        segments, and merges reclaim the space of expired records.
                      type: integer
                      format: int64
                      minimum: 2097152
                      maximum: 4294967295
                    maxIndexBytes:
                      description: The size in bytes at which a segment's index is full and a new segment starts.
                      type: integer
                      format: int64
                      minimum: 4096
                      maximum: 1073741824
                    maxRecordBytes:
                      description: The largest record with its key and headers, in bytes. Larger ones are rejected.
                      type: integer
                      format: int64
                      minimum: 1
                      maximum: 67108864
                    maxBatchBytes:
                      description: The largest batch of records that a producer may send, in bytes.
                      type: integer
                      format: int64
                      minimum: 1
                      maximum: 67108864
                    retentionBytes:
                      description: >-
                        The size in bytes that topics without retention of their own share, except compacted ones. If
                        omitted or 0, there is no size limit. Keep it well below storage.size: a volume needs 1.5 times
                        the retained data, plus nine segments.
                      type: integer
                      format: int64
                      minimum: 0
                      maximum: 1125899906842624
                    retentionAge:
                      description: >-
                        The age at which records expire in topics without an age of their own, except compacted ones,
                        such as 7d. If omitted or 0s, there is no age limit.
                      type: string
                      minLength: 2
                      maxLength: 24
                      pattern: '^([0-9]+(\.[0-9]+)?(ms|s|m|h|d|w))+$'
                    offsetsRetention:
                      description: >-
                        How long an unused consumer group keeps its offsets, as Kafka's offsets.retention.minutes, such as
                        45d. Time in which the cluster is down or hibernated does not count. If omitted, 7d.
                      type: string
                      minLength: 2
                      maxLength: 24
                      pattern: '^([0-9]+(\.[0-9]+)?(ms|s|m|h|d|w))+$'
                      x-kubernetes-validations:
                        - rule: self.contains('d') || self.contains('w') || duration(self) >= duration('1s')
                          message: must be 1s or more
                    eraseWithin:
                      description: >-
                        How soon deleted, expired and superseded records must leave all volumes and the archive, such as
                        30d. It must be longer than the archive's retention. If omitted, 7d plus that
                        retention; 0s sets no deadline.
                      type: string
                      minLength: 2
                      maxLength: 24
                      pattern: '^([0-9]+(\.[0-9]+)?(ms|s|m|h|d|w))+$'
                settings:
                  description: >-
                    The settings of logd that have no field of their own, and that the operator does not decide. Mount
                    the files that they name with volumes and volumeMounts. A change restarts the servers. While a value
                    is wrong, they keep all their settings.
                  type: object
                  nullable: true
                  properties:
                    acl-subject:
                      description: Whether clients are identified by common name (cn) or by URI (uri).
                      x-kubernetes-preserve-unknown-fields: true
                    election-timeout:
                      description: How long the servers wait for their leader before an election.
                      x-kubernetes-preserve-unknown-fields: true
                    heartbeat-interval:
                      description: How often the leader calls an idle follower.
                      x-kubernetes-preserve-unknown-fields: true
                    http-allowed-origins:
                      description: The web pages that may make changes, with commas between them.
                      x-kubernetes-preserve-unknown-fields: true
                    initial-cluster-version:
                      description: The version with which a new cluster starts.
                      x-kubernetes-preserve-unknown-fields: true
                    io-threads:
                      description: The number of extra threads for sockets and TLS.
                      x-kubernetes-preserve-unknown-fields: true
                    kafka-follower-reads:
                      description: Whether consumers without a rack read from followers.
                      x-kubernetes-preserve-unknown-fields: true
                    max-inflight-bytes:
                      description: The unsynced data that the leader sends to each follower.
                      x-kubernetes-preserve-unknown-fields: true
                    max-metric-series:
                      description: The limit on the series of topics, groups and queues.
                      x-kubernetes-preserve-unknown-fields: true
                    max-staleness:
                      description: How long a server without a leader serves reads.
                      x-kubernetes-preserve-unknown-fields: true
                    merge-rate:
                      description: The bytes per second for merges.
                      x-kubernetes-preserve-unknown-fields: true
                    no-direct-io:
                      description: Whether all writes go through the page cache.
                      x-kubernetes-preserve-unknown-fields: true
                    no-forwarding:
                      description: Whether followers refuse writes instead of forwarding them.
                      x-kubernetes-preserve-unknown-fields: true
                    preallocation-bytes:
                      description: The disk space that is reserved at a time.
                      x-kubernetes-preserve-unknown-fields: true
                    retention-interval:
                      description: How often retention runs.
                      x-kubernetes-preserve-unknown-fields: true
                    scrub-interval:
                      description: How often files are checked for damage.
                      x-kubernetes-preserve-unknown-fields: true
                    scrub-rate:
                      description: The bytes per second for that check.
                      x-kubernetes-preserve-unknown-fields: true
                    shutdown-timeout:
                      description: How long a shutdown waits for calls.
                      x-kubernetes-preserve-unknown-fields: true
                    tail-cache-bytes:
                      description: The memory for the newest records.
                      x-kubernetes-preserve-unknown-fields: true
                    token-audience:
                      description: The audience that bearer tokens must name.
                      x-kubernetes-preserve-unknown-fields: true
                    token-clock-skew:
                      description: The tolerance for the times in a token.
                      x-kubernetes-preserve-unknown-fields: true
                    token-issuer:
                      description: The issuer that bearer tokens must name.
                      x-kubernetes-preserve-unknown-fields: true
                    token-jwks:
                      description: The issuer's keys, as a file or an https URL.
                      x-kubernetes-preserve-unknown-fields: true
                    token-jwks-ca-file:
                      description: The certificate authorities for that URL.
                      x-kubernetes-preserve-unknown-fields: true
                    token-jwks-refresh:
                      description: How often the issuer's keys are read.
                      x-kubernetes-preserve-unknown-fields: true
                    token-subject-claim:
                      description: The claim that names the user.
                      x-kubernetes-preserve-unknown-fields: true
                    traces-file:
                      description: A file that receives traces.
                      x-kubernetes-preserve-unknown-fields: true
                http:
                  description: The JSON API.
                  type: object
                  default: {}
                  properties:
                    values:
                      description: >-
                        How record values are written: Base64 for any bytes, or Text, which is readable as it is.
                        Changing it restarts the servers.
                      type: string
                      enum: [Base64, Text]
                      default: Base64
                storage:
                  description: The volume of each server.
                  type: object
                  default: {}
                  properties:
                    size:
                      description: >-
                        The size of each volume, as a Kubernetes quantity such as 500Mi or 10Gi. Volumes grow while the
                        servers run, if the storage class allows it. With three servers or more, lowering it gives each
                        one a new volume in turn, if the records fill at most 60% of that. Otherwise the volumes stay,
                        and the Degraded condition says so.
                      type: string
                      maxLength: 32
                      pattern: '^[0-9]+(\.[0-9]+)?(Ki|Mi|Gi|Ti|Pi|k|M|G|T|P)?$'
                      default: 1Gi
                    growTo:
                      description: >-
                        The size up to which the volumes grow by themselves, by half each time that they run low on
                        space. The storage class must allow expansion. Lowering or removing it shrinks nothing. If
                        omitted, volumes grow only with size.
                      type: string
                      maxLength: 32
                      pattern: '^[0-9]+(\.[0-9]+)?(Ki|Mi|Gi|Ti|Pi|k|M|G|T|P)?$'
                    storageClassName:
                      description: >-
                        The storage class. If omitted, the default class of Kubernetes; a new Amazon EKS cluster has
                        none. With three servers or more, changing it gives each one a new volume in turn; a single
                        server keeps its volume, and the Degraded condition says so.
                      type: string
                      minLength: 1
                      maxLength: 253
                      pattern: '^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$'
                    retention:
                      description: What happens to PVCs that are no longer used.
                      type: object
                      default: {}
                      properties:
                        whenDeleted:
                          description: >-
                            Whether deleting the ProgLog keeps the PVCs (Retain), so that a new ProgLog of the same name
                            has the records again, or deletes them with all records (Delete).
                          type: string
                          enum: [Retain, Delete]
                          default: Retain
                        whenScaled:
                          description: >-
                            Whether to keep or delete a server's PVC when a smaller spec.replicas removes the server.
                            Even with its old PVC, a server that comes back joins as a new server and copies all records
                            again.
                          type: string
                          enum: [Retain, Delete]
                          default: Delete
                access:
                  description: >-
                    The Services of the individual pods, through which clients outside Kubernetes reach each server,
                    above all the leader. Their addresses are advertised to clients and included in the servers'
                    certificates. Changing them restarts nothing.
                  type: object
                  default: {}
                  properties:
                    type:
                      description: >-
                        LoadBalancer gives every pod an address outside Kubernetes, NodePort a port on every node,
                        ClusterIP an address inside Kubernetes. Without TLS, the first two need exposeWithoutTLS.
                      type: string
                      enum: [LoadBalancer, NodePort, ClusterIP]
                      default: LoadBalancer
                    annotations:
                      description: >-
                        Annotations, for example for a cloud's load balancer. The prefix proglog.io/ is reserved for the
                        operator.
                      type: object
                      nullable: true
                      maxProperties: 64
                      additionalProperties:
                        type: string
                        maxLength: 8192
                    labels:
                      description: >-
                        Additional labels. The prefixes app.kubernetes.io/ and proglog.io/ are reserved for the
                        operator.
                      type: object
                      nullable: true
                      maxProperties: 64
                      additionalProperties:
                        type: string
                        maxLength: 63
                        pattern: '^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$'
                    loadBalancerSourceRanges:
                      description: >-
                        The address ranges that a load balancer admits, such as 203.0.113.0/24; an empty list admits
                        all. Only for type LoadBalancer.
                      type: array
                      maxItems: 64
                      x-kubernetes-list-type: set
                      items:
                        description: A range of IPv4 or IPv6 addresses.
                        type: string
                        maxLength: 49
                        pattern: '^[0-9A-Fa-f:.]+/[0-9]{1,3}$'
                    loadBalancerClass:
                      description: >-
                        The load balancer implementation to use. Defaults to that of Kubernetes. Only for type
                        LoadBalancer. Kubernetes does not allow changing it on a Service that has one.
                      type: string
                      minLength: 1
                      maxLength: 253
                      pattern: '^([a-z0-9]([-a-z0-9.]*[a-z0-9])?/)?[A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?$'
                    allocateLoadBalancerNodePorts:
                      description: >-
                        Set it to false if the load balancer sends traffic straight to the pods. Only for type
                        LoadBalancer. Kubernetes keeps the node ports that a Service already has.
                      type: boolean
                    externalTrafficPolicy:
                      description: >-
                        Which nodes forward traffic from outside. Cluster: all nodes, each with its own address as the
                        source. Local: only nodes that run a server of the Service; they preserve the client's address,
                        so that network policies can check it. If omitted, Cluster, or whatever was set on the Service
                        itself. No effect with type ClusterIP.
                      type: string
                      enum: [Cluster, Local]
                    overrides:
                      description: Settings for individual pods.
                      type: array
                      maxItems: 9
                      x-kubernetes-list-type: map
                      x-kubernetes-list-map-keys: [pod]
                      x-kubernetes-validations:
                        - rule: >-
                            self.all(a, !has(a.rpcNodePort) || self.exists_one(b, has(b.rpcNodePort) && b.rpcNodePort ==
                            a.rpcNodePort))
                          message: two entries have the same rpcNodePort
                        - rule: >-
                            self.all(a, !has(a.httpNodePort) || self.exists_one(b, has(b.httpNodePort) && b.httpNodePort
                            == a.httpNodePort))
                          message: two entries have the same httpNodePort
                        - rule: >-
                            self.all(a, !has(a.rpcNodePort) || !self.exists(b, has(b.httpNodePort) && b.httpNodePort ==
                            a.rpcNodePort))
                          message: the same port is both an rpcNodePort and an httpNodePort
                      items:
                        description: Settings for one pod.
                        type: object
                        required: [pod]
                        properties:
                          pod:
                            description: The name of the pod, such as log-0.
                            type: string
                            maxLength: 54
                            pattern: '^[a-z]([-a-z0-9]*[a-z0-9])?-[0-8]$'
                          annotations:
                            description: >-
                              Annotations of its Service, added to those of spec.access. These take precedence.
                            type: object
                            nullable: true
                            maxProperties: 64
                            additionalProperties:
                              type: string
                              maxLength: 8192
                          loadBalancerIP:
                            description: >-
                              The address to request for its load balancer, if the implementation supports that.
                            type: string
                            minLength: 1
                            maxLength: 45
                            pattern: '^[0-9A-Fa-f:.]+$'
                          rpcNodePort:
                            description: >-
                              The gRPC port on every node, for NodePort and LoadBalancer. If omitted, Kubernetes
                              chooses.
                            type: integer
                            format: int64
                            minimum: 30000
                            maximum: 32767
                          httpNodePort:
                            description: >-
                              The JSON API port on every node, for NodePort and LoadBalancer. If omitted, Kubernetes
                              chooses.
                            type: integer
                            format: int64
                            minimum: 30000
                            maximum: 32767
                          kafkaNodePort:
                            description: >-
                              The Kafka port on every node, for NodePort and LoadBalancer. It takes precedence over
                              spec.kafka.external.firstBrokerNodePort.
                            type: integer
                            format: int64
                            minimum: 30000
                            maximum: 32767
                          advertisedHost:
                            description: >-
                              The host advertised to clients instead of the Service's own, such as a DNS name that
                              points to it. It is also included in the server's certificate. With type ClusterIP, it
                              names a proxy or a Gateway that forwards the pod's ports.
                            type: string
                            minLength: 1
                            maxLength: 253
                            pattern: '^([A-Za-z0-9_]([-A-Za-z0-9_]*[A-Za-z0-9_])?(\.[A-Za-z0-9_]([-A-Za-z0-9_]*[A-Za-z0-9_])?)*|[0-9A-Fa-f:.]*:[0-9A-Fa-f:.]*)$'
                service:
                  description: >-
                    The Service in front of all ready pods. It has the ProgLog's name. Changing it restarts nothing.
                  type: object
                  default: {}
                  properties:
                    type:
                      description: >-
                        ClusterIP gives an address inside Kubernetes, NodePort a port on every node, LoadBalancer an
                        address outside Kubernetes.
                      type: string
                      enum: [ClusterIP, NodePort, LoadBalancer]
                      default: ClusterIP
                    annotations:
                      description: >-
                        Annotations, for example for a cloud's load balancer. The prefix proglog.io/ is reserved for the
                        operator.
                      type: object
                      nullable: true
                      maxProperties: 64
                      additionalProperties:
                        type: string
                        maxLength: 8192
                    labels:
                      description: >-
                        Additional labels. The prefixes app.kubernetes.io/ and proglog.io/ are reserved for the
                        operator.
                      type: object
                      nullable: true
                      maxProperties: 64
                      additionalProperties:
                        type: string
                        maxLength: 63
                        pattern: '^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$'
                    loadBalancerSourceRanges:
                      description: >-
                        The address ranges that a load balancer admits, such as 203.0.113.0/24; an empty list admits
                        all. Only for type LoadBalancer.
                      type: array
                      maxItems: 64
                      x-kubernetes-list-type: set
                      items:
                        description: A range of IPv4 or IPv6 addresses.
                        type: string
                        maxLength: 49
                        pattern: '^[0-9A-Fa-f:.]+/[0-9]{1,3}$'
                    loadBalancerClass:
                      description: >-
                        The load balancer implementation to use. Defaults to that of Kubernetes. Only for type
                        LoadBalancer. Kubernetes does not allow changing it on a Service that has one.
                      type: string
                      minLength: 1
                      maxLength: 253
                      pattern: '^([a-z0-9]([-a-z0-9.]*[a-z0-9])?/)?[A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?$'
                    allocateLoadBalancerNodePorts:
                      description: >-
                        Set it to false if the load balancer sends traffic straight to the pods. Only for type
                        LoadBalancer. Kubernetes keeps the node ports that a Service already has.
                      type: boolean
                    externalTrafficPolicy:
                      description: >-
                        Which nodes forward traffic from outside. Cluster: all nodes, each with its own address as the
                        source. Local: only nodes that run a server of the Service; they preserve the client's address,
                        so that network policies can check it. If omitted, Cluster, or whatever was set on the Service
                        itself. No effect with type ClusterIP.
                      type: string
                      enum: [Cluster, Local]
                leader:
                  description: >-
                    Where the leader should run.
                  type: object
                  properties:
                    preferredZone:
                      description: >-
                        Leadership is moved to a healthy voter in this zone when nothing else is in progress. A
                        server's zone is the label topology.kubernetes.io/zone of its pod, or else of its node.
                      type: string
                      minLength: 1
                      maxLength: 63
                      pattern: '^[A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?$'
                replaceAfter:
                  description: >-
                    Replaces a server whose node has been unready, deleted or drained for this long, if the new server
                    can have a node apart from the other voters. Only time with a working quorum counts. The old volume
                    is kept until the new server votes. From 10s to 8760h; choose more than a node takes to reboot, such
                    as 15m. If omitted, the status names an annotation that replaces the server.
                  type: string
                  minLength: 2
                  maxLength: 24
                  pattern: '^([0-9]+(\.[0-9]+)?(ms|s|m|h|d|w))+$'
                  x-kubernetes-validations:
                    - rule: self.contains('d') || self.contains('w') || duration(self) >= duration('10s') && duration(self) <= duration('8760h')
                      message: must be 10s to 8760h
                rolloutDeadline:
                  description: >-
                    The time in which a server must become ready after its pod was changed; otherwise the change is
                    rolled back. The operator waits for a server that is opening its log or catching up. From 10s to
                    8760h. Defaults to 10m.
                  type: string
                  minLength: 2
                  maxLength: 24
                  pattern: '^([0-9]+(\.[0-9]+)?(ms|s|m|h|d|w))+$'
                  x-kubernetes-validations:
                    - rule: self.contains('d') || self.contains('w') || duration(self) >= duration('10s') && duration(self) <= duration('8760h')
                      message: must be 10s to 8760h
                rolloutSettlingTime:
                  description: >-
                    The time for which a server must stay ready with its changed pod before the next one gets the change.
                    If it crashes, the change is rolled back. From 0s to 24h. Defaults to 1m.
                  type: string
                  minLength: 2
                  maxLength: 24
                  pattern: '^([0-9]+(\.[0-9]+)?(ms|s|m|h|d|w))+$'
                  x-kubernetes-validations:
                    - rule: self.contains('d') || self.contains('w') || duration(self) <= duration('24h')
                      message: must be 0s to 24h
                exposeWithoutTLS:
                  description: >-
                    Lets a cluster without TLS have the addresses outside Kubernetes that access, service and kafka ask
                    for. Anyone who reaches one may read, write and administer. Unless it is true, such a cluster has
                    only ClusterIP Services, and advertises no outside host. If omitted, one that got outside addresses
                    from an earlier operator keeps them, and is Degraded. It has no effect with TLS, and restarts nothing.
                  type: boolean
                tls:
                  description: >-
                    How servers, clients and the operator authenticate each other, and whether traffic is encrypted.
                    Certificates are replaced without a restart.
                  type: object
                  default: {}
                  x-kubernetes-validations:
                    - rule: >-
                        !has(self.mode) || self.mode != 'Secrets' || has(self.issuerRef)
                        || (has(self.secretPrefix) && has(self.adminSecret))
                      message: mode Secrets needs secretPrefix and adminSecret, or issuerRef
                    - rule: "!has(self.issuerRef) || has(self.mode) && self.mode == 'Secrets'"
                      message: issuerRef needs mode Secrets
                  properties:
                    mode:
                      description: >-
                        Managed: the operator runs a certificate authority for this cluster, keeps it in the Secret
                        NAME-ca, and issues and renews all certificates. Secrets: certificates come from Secrets written
                        by something else, such as cert-manager. Disabled: plaintext, and anyone who can reach a server
                        may do everything. A change takes effect only while the cluster is hibernated; status.tlsMode
                        shows the mode in force.
                      type: string
                      enum: [Managed, Secrets, Disabled]
                      default: Managed
                    leafLifetime:
                      description: >-
                        Mode Managed, or with issuerRef: the lifetime of certificates, 1h to 87600h, such as 2160h. They
                        are renewed well before they expire.
                      type: string
                      minLength: 2
                      maxLength: 24
                      pattern: '^([0-9]+(\.[0-9]+)?(ms|s|m|h|d|w))+$'
                      default: 2160h
                      x-kubernetes-validations:
                        - rule: self.contains('d') || self.contains('w') || duration(self) >= duration('1h') && duration(self) <= duration('87600h')
                          message: must be 1h to 87600h
                    trustGracePeriod:
                      description: >-
                        When the authority or its key changes, how long both the old and the new authority are
                        trusted in each stage, 0s to 24h, such as 10m. Every client must have read the new ca.crt by
                        then.
                      type: string
                      minLength: 2
                      maxLength: 24
                      pattern: '^([0-9]+(\.[0-9]+)?(ms|s|m|h|d|w))+$'
                      default: 10m
                      x-kubernetes-validations:
                        - rule: self.contains('d') || self.contains('w') || duration(self) <= duration('24h')
                          message: must be 0s to 24h
                    secretPrefix:
                      description: >-
                        Mode Secrets: the names of the servers' Secrets are this prefix followed by -0, -1, … Each
                        contains tls.crt, tls.key and ca.crt.
                      type: string
                      minLength: 1
                      maxLength: 251
                      pattern: '^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$'
                    adminSecret:
                      description: >-
                        Mode Secrets: the Secret with the tls.crt, tls.key and ca.crt that the operator itself uses to
                        administer the servers.
                      type: string
                      minLength: 1
                      maxLength: 253
                      pattern: '^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$'
                    issuerRef:
                      description: >-
                        Mode Secrets: the operator creates cert-manager's Certificates with this issuer, for the servers,
                        itself and the users. secretPrefix then defaults to NAME-server, and adminSecret to NAME-admin.
                      type: object
                      required: [name]
                      properties:
                        name:
                          description: The name of the issuer. An Issuer must be in the ProgLog's namespace.
                          type: string
                          minLength: 1
                          maxLength: 253
                          pattern: '^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$'
                        kind:
                          description: Issuer, which is the default, ClusterIssuer, or the kind of an external issuer.
                          type: string
                          minLength: 1
                          maxLength: 63
                          pattern: '^[A-Za-z0-9]+$'
                        group:
                          description: The API group of an external issuer.
                          type: string
                          minLength: 1
                          maxLength: 253
                          pattern: '^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$'
                    extraNames:
                      description: >-
                        Additional DNS names and IP addresses for every server's certificate, such as your own DNS name
                        for the Service NAME.
                      type: array
                      maxItems: 32
                      x-kubernetes-list-type: set
                      items:
                        description: A DNS name, the first label of which may be *, or an IP address.
                        type: string
                        minLength: 1
                        maxLength: 253
                        pattern: '^((\*\.)?[A-Za-z0-9_]([-A-Za-z0-9_]*[A-Za-z0-9_])?(\.[A-Za-z0-9_]([-A-Za-z0-9_]*[A-Za-z0-9_])?)*|[0-9A-Fa-f:.]*:[0-9A-Fa-f:.]*)$'
                acl:
                  description: >-
                    Access rules, in addition to the actions of spec.users. Whatever no rule allows is denied: without
                    rules, a ConfigMap or users, nobody may produce or consume. Changes restart nothing.
                  type: object
                  default: {}
                  x-kubernetes-validations:
                    - rule: '!has(self.configMap) || !has(self.rules) || self.rules.size() == 0'
                      message: rules and configMap cannot be combined; put the rules into the ConfigMap
                  properties:
                    rules:
                      description: >-
                        What is allowed and denied. Whatever no rule allows is denied, and Deny overrides Allow.
                      type: array
                      maxItems: 256
                      x-kubernetes-list-type: atomic
                      items:
                        description: One rule, which allows or denies actions.
                        type: object
                        required: [subject, actions]
                        properties:
                          subject:
                            description: >-
                              The common name (CN) of a client's certificate. For a user in spec.users, this is the
                              user's name.
                            type: string
                            minLength: 1
                            maxLength: 512
                            pattern: '^[^\x00-\x1F\x7F]+$'
                          object:
                            description: >-
                              The name of a topic, a group or a transactional ID, or a prefix followed by *. ** means
                              every name. A single * allows only the built-in topic `log` and the cluster, but denies everything.
                            type: string
                            minLength: 1
                            maxLength: 512
                            pattern: '^[^\x00-\x1F\x7F]+$'
                            default: '*'
                          actions:
                            description: One or more of produce, consume, admin (change topics, groups, queues or the cluster) and monitor (only look).
                            type: array
                            minItems: 1
                            maxItems: 4
                            x-kubernetes-list-type: set
                            items:
                              description: One action.
                              type: string
                              enum: [produce, consume, admin, monitor]
                          effect:
                            description: Whether the rule allows the actions (Allow) or denies them (Deny).
                            type: string
                            enum: [Allow, Deny]
                            default: Allow
                    configMap:
                      description: >-
                        A ConfigMap in the same namespace with casbin's model.conf and policy.csv. It replaces rules and
                        the actions of spec.users.
                      type: string
                      minLength: 1
                      maxLength: 253
                      pattern: '^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$'
                users:
                  description: >-
                    Clients. In mode Managed or with tls.issuerRef, each gets a Secret of type kubernetes.io/tls with its certificate, key and
                    ca.crt, the servers' addresses (addrs, http-addrs) and configurations for logctl and Kafka clients. The operator keeps the
                    Secret up to date and deletes it with the user; status.users has its name. Otherwise, a user only grants the actions to
                    certificates with that common name.
                  type: array
                  maxItems: 256
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [name]
                  items:
                    description: One client.
                    type: object
                    required: [name]
                    properties:
                      name:
                        description: >-
                          The client's name, such as alice or ada@example.com: the common name (CN) of its certificate.
                        type: string
                        minLength: 1
                        maxLength: 64
                        pattern: '^[A-Za-z0-9]([-A-Za-z0-9_.@+]*[A-Za-z0-9])?$'
                      actions:
                        description: >-
                          One or more of produce, consume, admin and monitor. Of the topics, produce and consume cover
                          only the built-in topic `log`; use spec.acl.rules for others.
                        type: array
                        minItems: 1
                        maxItems: 4
                        x-kubernetes-list-type: set
                        default: [produce, consume]
                        items:
                          description: One action.
                          type: string
                          enum: [produce, consume, admin, monitor]
                      secret:
                        description: Labels and annotations of the client's Secret. The prefixes app.kubernetes.io/ and proglog.io/ are reserved for the operator.
                        type: object
                        properties:
                          labels:
                            description: Labels of the Secret, in addition to the ProgLog's commonLabels.
                            type: object
                            nullable: true
                            maxProperties: 64
                            additionalProperties:
                              type: string
                              maxLength: 63
                              pattern: '^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$'
                          annotations:
                            description: Annotations of the Secret, such as those for a tool that restarts pods when it changes.
                            type: object
                            nullable: true
                            maxProperties: 64
                            additionalProperties:
                              type: string
                              maxLength: 8192
                resources:
                  description: Resource requests and limits of each server. Changing them restarts the servers.
                  type: object
                  default: {}
                  properties:
                    requests:
                      description: What the node reserves for a server, such as `cpu` 500m and `memory` 256Mi.
                      type: object
                      nullable: true
                      maxProperties: 16
                      additionalProperties:
                        x-kubernetes-int-or-string: true
                        maxLength: 32
                        pattern: '^[0-9]+(\.[0-9]+)?(m|Ki|Mi|Gi|Ti|Pi|k|M|G|T|P)?$'
                    limits:
                      description: What a server may use at most. It is killed if it exceeds the memory limit, which must be 256Mi or more.
                      type: object
                      nullable: true
                      maxProperties: 16
                      additionalProperties:
                        x-kubernetes-int-or-string: true
                        maxLength: 32
                        pattern: '^[0-9]+(\.[0-9]+)?(m|Ki|Mi|Gi|Ti|Pi|k|M|G|T|P)?$'
                podAnnotations:
                  description: >-
                    Additional annotations for the pods. The prefix proglog.io/ is reserved for the operator. Changing
                    them restarts the servers.
                  type: object
                  nullable: true
                  maxProperties: 64
                  additionalProperties:
                    type: string
                    maxLength: 8192
                podLabels:
                  description: >-
                    Additional labels for the pods. The prefixes app.kubernetes.io/ and proglog.io/ are reserved for the
                    operator. Changing them restarts the servers.
                  type: object
                  nullable: true
                  maxProperties: 64
                  additionalProperties:
                    type: string
                    maxLength: 63
                    pattern: '^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$'
                nodeSelector:
                  description: Labels that a node must have to run a server. Changing them restarts the servers.
                  type: object
                  nullable: true
                  maxProperties: 64
                  additionalProperties:
                    type: string
                    maxLength: 63
                    pattern: '^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$'
                affinity:
                  description: >-
                    Which nodes and pods to place the servers near to or away from, as in a pod's spec. Changing it
                    restarts the servers.
                  type: object
                  nullable: true
                  x-kubernetes-preserve-unknown-fields: true
                tolerations:
                  description: >-
                    Node taints that the servers tolerate, as in a pod's spec. Changing them restarts the servers.
                  type: array
                  maxItems: 64
                  x-kubernetes-list-type: atomic
                  items:
                    description: See the Kubernetes API reference.
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                topologySpreadConstraints:
                  description: >-
                    How the servers are spread, as in a pod's spec. If omitted, over zones and nodes as far as possible;
                    an empty list turns spreading off. Changing them restarts the servers.
                  type: array
                  maxItems: 16
                  x-kubernetes-list-type: atomic
                  items:
                    description: See the Kubernetes API reference.
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                priorityClassName:
                  description: The priority class of the pods. Changing it restarts the servers.
                  type: string
                  minLength: 1
                  maxLength: 253
                  pattern: '^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$'
                securityContext:
                  description: >-
                    Merged over the pods' default security context, which satisfies the restricted Pod Security
                    standard. A field set to "" is omitted, so that Kubernetes chooses. Changing it restarts the
                    servers.
                  type: object
                  nullable: true
                  x-kubernetes-preserve-unknown-fields: true
                terminationGracePeriodSeconds:
                  description: >-
                    How long a server may take to stop, 15 to 3600 seconds; logd takes up to 10 to finish calls in
                    progress. Changing it restarts the servers.
                  type: integer
                  format: int64
                  minimum: 15
                  maximum: 3600
                  default: 60
                commonLabels:
                  description: >-
                    Labels for every object created for the cluster, including pods and PVCs, such as a cost center.
                    Labels set for individual objects take precedence. The prefixes app.kubernetes.io/ and proglog.io/
                    are reserved for the operator. Changing them restarts the servers.
                  type: object
                  nullable: true
                  maxProperties: 64
                  additionalProperties:
                    type: string
                    maxLength: 63
                    pattern: '^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$'
                commonAnnotations:
                  description: >-
                    Annotations for every object created for the cluster, as with commonLabels. Changing them restarts
                    the servers.
                  type: object
                  nullable: true
                  maxProperties: 64
                  additionalProperties:
                    type: string
                    maxLength: 8192
                serviceAccount:
                  description: The pods' service account. It has no permissions, and its token is not mounted.
                  type: object
                  default: {}
                  properties:
                    annotations:
                      description: >-
                        Annotations of the account, such as eks.amazonaws.com/role-arn, through which clouds assign
                        identities to pods. Changing them restarts the servers.
                      type: object
                      nullable: true
                      maxProperties: 64
                      additionalProperties:
                        type: string
                        maxLength: 8192
                env:
                  description: >-
                    Additional environment variables for the servers, as in a container's spec. logd's settings have
                    their own fields. Changing them restarts the servers.
                  type: array
                  maxItems: 128
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [name]
                  x-kubernetes-validations:
                    - rule: self.all(v, !v.name.startsWith('LOGD_') && v.name != 'POD_IP')
                      message: LOGD_… and POD_IP are reserved for the operator; logd's settings are fields of the spec
                  items:
                    description: See the Kubernetes API reference.
                    type: object
                    required: [name]
                    x-kubernetes-preserve-unknown-fields: true
                    properties:
                      name:
                        description: The name, which must be unique.
                        type: string
                        minLength: 1
                        maxLength: 128
                        pattern: '^[-._A-Za-z][-._A-Za-z0-9]*$'
                sidecars:
                  description: >-
                    Additional containers beside the servers, as in a pod's spec. They may mount the volume `data`
                    read-only. Changing them restarts the servers.
                  type: array
                  maxItems: 16
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [name]
                  x-kubernetes-validations:
                    - rule: self.all(c, c.name != 'logd')
                      message: the name logd is reserved for the server's container
                  items:
                    description: See the Kubernetes API reference.
                    type: object
                    required: [name]
                    x-kubernetes-preserve-unknown-fields: true
                    properties:
                      name:
                        description: The name, which must be unique.
                        type: string
                        minLength: 1
                        maxLength: 63
                        pattern: '^[a-z0-9]([-a-z0-9]*[a-z0-9])?$'
                initContainers:
                  description: >-
                    Containers that run before a server starts, as in a pod's spec. Changing them restarts the servers.
                  type: array
                  maxItems: 16
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [name]
                  x-kubernetes-validations:
                    - rule: self.all(c, c.name != 'logd')
                      message: the name logd is reserved for the server's container
                  items:
                    description: See the Kubernetes API reference.
                    type: object
                    required: [name]
                    x-kubernetes-preserve-unknown-fields: true
                    properties:
                      name:
                        description: The name, which must be unique.
                        type: string
                        minLength: 1
                        maxLength: 63
                        pattern: '^[a-z0-9]([-a-z0-9]*[a-z0-9])?$'
                volumes:
                  description: Additional volumes for the pods, as in a pod's spec. Changing them restarts the servers.
                  type: array
                  maxItems: 64
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [name]
                  x-kubernetes-validations:
                    - rule: self.all(v, !(v.name in ['data', 'configuration', 'certificates']))
                      message: the names data, configuration and certificates are reserved for the servers' volumes
                  items:
                    description: See the Kubernetes API reference.
                    type: object
                    required: [name]
                    x-kubernetes-preserve-unknown-fields: true
                    properties:
                      name:
                        description: The name, which must be unique.
                        type: string
                        minLength: 1
                        maxLength: 63
                        pattern: '^[a-z0-9]([-a-z0-9]*[a-z0-9])?$'
                volumeMounts:
                  description: >-
                    Where the servers mount these volumes, as in a container's spec; not above or below /etc/proglog,
                    /etc/proglog-tls or /var/lib/proglog. Changing them restarts the servers.
                  type: array
                  maxItems: 64
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [mountPath]
                  items:
                    description: See the Kubernetes API reference.
                    type: object
                    required: [name, mountPath]
                    x-kubernetes-preserve-unknown-fields: true
                    properties:
                      name:
                        description: The name of the volume.
                        type: string
                        minLength: 1
                        maxLength: 63
                        pattern: '^[a-z0-9]([-a-z0-9]*[a-z0-9])?$'
                      mountPath:
                        description: The path in the server's container.
                        type: string
                        minLength: 1
                        maxLength: 1024
                        pattern: '^/.*$'
                networkPolicy:
                  description: Who can reach the servers. Needs a network that enforces NetworkPolicies.
                  type: object
                  default: {}
                  properties:
                    enabled:
                      description: >-
                        Whether to create a NetworkPolicy: only the servers can reach the gossip ports, only clients the
                        API.
                      type: boolean
                      default: true
                    clients:
                      description: >-
                        Who can reach the client ports, as in the `from` of a NetworkPolicy. If omitted, everybody; if
                        empty, only the servers and the operator.
                      type: array
                      maxItems: 64
                      x-kubernetes-list-type: atomic
                      items:
                        description: See the Kubernetes API reference.
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                podDisruptionBudget:
                  description: How many servers may be evicted at once, for example when nodes are drained.
                  type: object
                  default: {}
                  properties:
                    enabled:
                      description: >-
                        Whether to create a PodDisruptionBudget. It allows as many simultaneous evictions as leave a
                        caught-up quorum, and none while the cluster changes.
                      type: boolean
                      default: true
                monitoring:
                  description: How the servers are monitored.
                  type: object
                  default: {}
                  properties:
                    podMonitor:
                      description: >-
                        Creates a PodMonitor for the servers. Needs the Prometheus operator, and monitoring.podMonitors
                        in the values of this operator's chart.
                      type: boolean
                      default: false
                    podMonitorLabels:
                      description: Labels of the PodMonitor, by which your Prometheus selects it.
                      type: object
                      nullable: true
                      maxProperties: 64
                      additionalProperties:
                        type: string
                        maxLength: 63
                        pattern: '^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$'
                grants:
                  description: >-
                    Which topics the ProgLogTopics, ProgLogQueues and ProgLogUsers of other namespaces may name. Those in the ProgLog's own namespace may name
                    all. Where prefixes overlap, a name belongs to the longest. A namespace without a grant gets no credentials.
                  type: array
                  maxItems: 256
                  x-kubernetes-list-type: atomic
                  items:
                    description: What one namespace may use.
                    type: object
                    required: [namespace, prefix]
                    properties:
                      namespace:
                        description: The namespace of a team.
                        type: string
                        minLength: 1
                        maxLength: 63
                        pattern: '^[a-z0-9]([-a-z0-9]*[a-z0-9])?$'
                      prefix:
                        description: The prefix of the team's topics, consumer groups and transactional IDs, such as `shop.`.
                        type: string
                        minLength: 1
                        maxLength: 249
                        pattern: '^[A-Za-z0-9._-]+$'
                      subjects:
                        description: >-
                          Further prefixes for subjects of the schema registry, such as `shop/` or `com.example.shop.`. No topic can be created under
                          them, and existing topics with such names are open to the namespace. One without a / must not overlap another grant's prefix.
                        type: array
                        maxItems: 16
                        x-kubernetes-list-type: set
                        items:
                          description: One prefix.
                          type: string
                          minLength: 1
                          maxLength: 64
                          pattern: '^[A-Za-z0-9][A-Za-z0-9._/-]*$'
                      limits:
                        description: >-
                          Limits for all topics of the grant together. A client that exceeds a rate is slowed down. A
                          request that exceeds another limit is refused.
                        type: object
                        default: {}
                        properties:
                          produceRate:
                            description: >-
                              Bytes per second that may be appended, as a number or a size such as 10Mi or 10MiB. If
                              omitted, there is no limit.
                            x-kubernetes-int-or-string: true
                            maxLength: 24
                            pattern: '^[0-9]{1,16}(\.[0-9]{1,3})? ?([kKMGTP]i?)?B?$'
                            minimum: 1
                            maximum: 1125899906842624
                          consumeRate:
                            description: >-
                              Bytes per second that may be read from each server, as a number or a size such as 50Mi. If
                              omitted, there is no limit.
                            x-kubernetes-int-or-string: true
                            maxLength: 24
                            pattern: '^[0-9]{1,16}(\.[0-9]{1,3})? ?([kKMGTP]i?)?B?$'
                            minimum: 1
                            maximum: 1125899906842624
                          partitions:
                            description: How many partitions the topics may have in all. If omitted, there is no limit.
                            type: integer
                            format: int64
                            minimum: 0
                            maximum: 65536
                          keptBytes:
                            description: >-
                              How many bytes the topics may be set to keep in all, which is retentionBytes times the partitions of each: a number, or a size
                              such as 20Gi. If omitted, there is no limit.
                            x-kubernetes-int-or-string: true
                            maxLength: 24
                            pattern: '^[0-9]{1,16}(\.[0-9]{1,3})? ?([kKMGTP]i?)?B?$'
                            minimum: 1
                            maximum: 1125899906842624
                proxyProtocolFrom:
                  description: >-
                    The address ranges of load balancers that may name their clients with the PROXY protocol, such as 10.0.1.0/24. Anything in these
                    ranges can claim any address. Changing it restarts the servers one at a time.
                  type: array
                  maxItems: 64
                  x-kubernetes-list-type: set
                  items:
                    description: A range of IPv4 or IPv6 addresses.
                    type: string
                    maxLength: 49
                    pattern: '^[0-9A-Fa-f:.]+/[0-9]{1,3}$'
                schemaRegistry:
                  description: >-
                    True serves Confluent's schema registry API on port 8081 of the cluster's Service, and adds its settings to users' Secrets. Changing
                    it restarts the servers one at a time. Defaults to false, which keeps the stored
                    schemas.
                  type: boolean
                versionDelay:
                  description: >-
                    How long all servers must have supported a newer cluster version before the operator raises it. From then on, servers of an earlier release cannot
                    come back; until then, setting the image back works.
                  type: string
                  maxLength: 24
                  pattern: '^([0-9]+(\.[0-9]+)?(ms|s|m|h|d|w))+$'
                  default: 24h
                kafka:
                  description: Settings for clients that speak Kafka's protocol.
                  type: object
                  default: {}
                  properties:
                    external:
                      description: >-
                        How clients outside Kubernetes reach the servers, on port 9094.
                      type: object
                      x-kubernetes-validations:
                        - rule: '!has(self.gateway) || !has(self.ingressClassName)'
                          message: gateway and ingressClassName cannot be combined
                        - rule: '!has(self.brokerPort) || !has(self.firstBrokerPort)'
                          message: brokerPort and firstBrokerPort cannot be combined
                        - rule: >-
                            has(self.bootstrapHost) || !(has(self.gateway) || has(self.ingressClassName) ||
                            has(self.bootstrapPort))
                          message: gateway, ingressClassName and bootstrapPort need bootstrapHost
                      properties:
                        oneAddress:
                          description: >-
                            Clients use only the bootstrap address, and see one broker there. Any server passes their
                            connections on to the leader, so pods need no outside addresses of their own. All such
                            clients then read from the leader.
                          type: boolean
                        bootstrapHost:
                          description: >-
                            The one host that clients start with. It must lead to port 9094 of the Service in front of
                            all servers. It is published in the status and in users' Secrets, and included in the
                            servers' certificates. If omitted, the address of that Service's load balancer, or else
                            the list of all brokers. With certificateSecret or spec.tls.mode Secrets it is the list,
                            because your certificate need not have that address.
                          type: string
                          minLength: 1
                          maxLength: 253
                          pattern: '^([A-Za-z0-9_]([-A-Za-z0-9_]*[A-Za-z0-9_])?(\.[A-Za-z0-9_]([-A-Za-z0-9_]*[A-Za-z0-9_])?)*|[0-9A-Fa-f:.]*:[0-9A-Fa-f:.]*)$'
                        bootstrapPort:
                          description: >-
                            The port published with bootstrapHost. If omitted, 443 with gateway or ingressClassName,
                            the node port if spec.service.type is NodePort, or else 9094.
                          type: integer
                          format: int64
                          minimum: 1
                          maximum: 65535
                        bootstrapNodePort:
                          description: >-
                            The node port of the Service in front of all servers, for spec.service.type NodePort and
                            LoadBalancer. If omitted, Kubernetes chooses.
                          type: integer
                          format: int64
                          minimum: 30000
                          maximum: 32767
                        brokerHost:
                          description: >-
                            The host advertised for each broker, such as {pod}.kafka.example.com. {pod} is replaced by
                            the pod's name and {ordinal} by its number. It is included in the server's certificate. A
                            pod's advertisedHost takes precedence. If omitted, the address of the pod's Service.
                          type: string
                          minLength: 1
                          maxLength: 253
                          pattern: '^(([-A-Za-z0-9_.]|\{pod\}|\{ordinal\})+|[0-9A-Fa-f:.]*:[0-9A-Fa-f:.]*)$'
                        brokerPort:
                          description: >-
                            The port advertised for every broker. If omitted, 443 with gateway or ingressClassName,
                            the node port if spec.access.type is NodePort, or else 9094.
                          type: integer
                          format: int64
                          minimum: 1
                          maximum: 65535
                        firstBrokerPort:
                          description: >-
                            Instead of brokerPort, the port advertised for the first broker. Each further broker has
                            the next port.
                          type: integer
                          format: int64
                          minimum: 1
                          maximum: 65527
                        firstBrokerNodePort:
                          description: >-
                            The node port of the first broker, for spec.access.type NodePort and LoadBalancer. Each
                            further broker has the next port. If omitted, Kubernetes chooses.
                          type: integer
                          format: int64
                          minimum: 30000
                          maximum: 32759
                        certificateSecret:
                          description: >-
                            A Secret whose tls.crt and tls.key port 9094 presents instead of the servers' own
                            certificates. It must cover the bootstrap host and every broker's host. Clients'
                            certificates are still verified against the cluster's authority. Setting or changing the
                            name restarts the servers; a renewal does not.
                          type: string
                          minLength: 1
                          maxLength: 253
                          pattern: '^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$'
                        gateway:
                          description: >-
                            Creates TLSRoutes to this Gateway, one for bootstrapHost and one for each broker. The
                            Gateway needs a TLS listener in mode Passthrough, and the operator's chart needs
                            rbac.tlsRoutes.
                          type: object
                          required: [name]
                          properties:
                            name:
                              description: >-
                                The name of the Gateway that the routes attach to.
                              type: string
                              minLength: 1
                              maxLength: 253
                              pattern: '^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$'
                            namespace:
                              description: >-
                                The Gateway's namespace. If omitted, that of the ProgLog.
                              type: string
                              minLength: 1
                              maxLength: 63
                              pattern: '^[a-z0-9]([-a-z0-9]*[a-z0-9])?$'
                            sectionName:
                              description: >-
                                The name of one of its listeners. If omitted, all that match.
                              type: string
                              minLength: 1
                              maxLength: 253
                              pattern: '^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$'
                        ingressClassName:
                          description: >-
                            Creates Ingresses of this class with TLS passthrough, one for bootstrapHost and one for
                            each broker. The operator's chart needs rbac.ingresses.
                          type: string
                          minLength: 1
                          maxLength: 253
                          pattern: '^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$'
                        routeAnnotations:
                          description: >-
                            Annotations of the TLSRoutes or Ingresses.
                          type: object
                          nullable: true
                          maxProperties: 64
                          additionalProperties:
                            type: string
                            maxLength: 8192
                        networkPolicyPeers:
                          description: >-
                            Who can reach port 9094, as in the `from` of a NetworkPolicy, such as the pods of a
                            Gateway. It replaces spec.networkPolicy.clients for that port. If empty, nobody.
                          type: array
                          maxItems: 64
                          x-kubernetes-list-type: atomic
                          items:
                            description: See the Kubernetes API reference.
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                    listeners:
                      description: >-
                        Further ports for Kafka clients, each with its own security. The ports 9092 and 9094 stay as they are. Adding,
                        changing or removing one restarts the servers.
                      type: array
                      maxItems: 8
                      x-kubernetes-list-type: map
                      x-kubernetes-list-map-keys: [name]
                      x-kubernetes-validations:
                        - rule: self.all(a, self.exists_one(b, b.port == a.port))
                          message: two listeners have the same port
                      items:
                        description: One listener, with its Service NAME-kafka-LISTENER.
                        type: object
                        required: [name, port, tls]
                        x-kubernetes-validations:
                          - rule: self.name != 'default' && self.name != 'external'
                            message: default and external are the names of the ports 9092 and 9094
                          - rule: '!(self.port in [8080, 8081, 8400, 8401, 8402, 9092, 9094])'
                            message: the servers already use this port; choose another, such as 9095
                          - rule: self.tls || !has(self.authentication) || self.authentication.type != 'tls'
                            message: the authentication tls needs tls to be true
                          - rule: self.tls || !has(self.configuration) || !has(self.configuration.brokerCertChainAndKey)
                            message: brokerCertChainAndKey needs tls to be true
                          - rule: "!has(self.type) || self.type == 'internal' || has(self.oneAddress)"
                            message: the types nodeport and loadbalancer need oneAddress
                        properties:
                          name:
                            description: Up to 11 lower-case letters and digits.
                            type: string
                            minLength: 1
                            maxLength: 11
                            pattern: '^[a-z0-9]+$'
                          port:
                            description: The port of the pods and of the Service.
                            type: integer
                            format: int64
                            minimum: 1024
                            maximum: 65535
                          type:
                            description: The type of its Service. Defaults to internal, which is ClusterIP. The others need oneAddress.
                            type: string
                            enum: [internal, nodeport, loadbalancer]
                          tls:
                            description: Whether it has TLS. Without it, anyone on the network path can read records, passwords and tokens.
                            type: boolean
                          authentication:
                            description: >-
                              How the listener's clients log in. If omitted, they do not log in, and have the
                              permissions of the user ANONYMOUS.
                            type: object
                            required: [type]
                            properties:
                              type:
                                description: >-
                                  tls is a user's certificate, scram-sha-512 a password by any of SCRAM and PLAIN, and oauth a token of
                                  the issuer in spec.settings.
                                type: string
                                enum: [tls, scram-sha-512, oauth]
                          oneAddress:
                            description: >-
                              The HOST:PORT at which clients reach all servers, such as that of the load balancer or of a port-forward.
                              They see one broker there. If omitted, each server advertises its name inside Kubernetes.
                            type: string
                            maxLength: 261
                            pattern: '^([-A-Za-z0-9_.]+|\[[0-9A-Fa-f:.]+\]):[1-9][0-9]{0,4}$'
                          networkPolicyPeers:
                            description: >-
                              Who can reach the port, as in the `from` of a NetworkPolicy. Defaults to spec.networkPolicy.clients. If
                              empty, nobody can, except by a port-forward.
                            type: array
                            maxItems: 64
                            x-kubernetes-list-type: atomic
                            items:
                              description: See the Kubernetes API reference.
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                          configuration:
                            description: Settings of its Service and its certificate.
                            type: object
                            properties:
                              loadBalancerSourceRanges:
                                description: The address ranges that the load balancer admits.
                                type: array
                                maxItems: 64
                                x-kubernetes-list-type: set
                                items:
                                  description: A range of IPv4 or IPv6 addresses.
                                  type: string
                                  maxLength: 49
                                  pattern: '^[0-9A-Fa-f:.]+/[0-9]{1,3}$'
                              class:
                                description: >-
                                  The load balancer implementation to use, for the type loadbalancer. Defaults to that of Kubernetes, which does
                                  not allow changing it later.
                                type: string
                                minLength: 1
                                maxLength: 253
                                pattern: '^([a-z0-9]([-a-z0-9.]*[a-z0-9])?/)?[A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?$'
                              externalTrafficPolicy:
                                description: >-
                                  Which nodes forward traffic, for the types nodeport and loadbalancer. Cluster: all nodes, each with its own address
                                  as the source. Local: only nodes that run a server; they preserve the client's address, so that networkPolicyPeers
                                  can check it. If omitted, Cluster, or whatever was set on the Service itself.
                                type: string
                                enum: [Cluster, Local]
                              bootstrap:
                                description: Settings of the listener's Service.
                                type: object
                                properties:
                                  nodePort:
                                    description: The node port, for the types nodeport and loadbalancer. If omitted, Kubernetes chooses.
                                    type: integer
                                    format: int64
                                    minimum: 30000
                                    maximum: 32767
                                  annotations:
                                    description: Annotations of the Service.
                                    type: object
                                    nullable: true
                                    maxProperties: 64
                                    additionalProperties:
                                      type: string
                                      maxLength: 8192
                              brokerCertChainAndKey:
                                description: A certificate that it presents instead of the servers' own. A renewal needs no restart.
                                type: object
                                required: [secretName]
                                properties:
                                  secretName:
                                    description: The Secret that holds it.
                                    type: string
                                    minLength: 1
                                    maxLength: 253
                                    pattern: '^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$'
                                  certificate:
                                    description: The Secret's key with the certificate. Defaults to tls.crt.
                                    type: string
                                    maxLength: 63
                                    pattern: '^[A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?$'
                                  key:
                                    description: The Secret's key with the private key. Defaults to tls.key.
                                    type: string
                                    maxLength: 63
                                    pattern: '^[A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?$'
                    usersSecret:
                      description: >-
                        A Secret whose key `users.yaml` lists the users who log in with a password (SASL). `spec.acl` says what they may do. If omitted,
                        clients need certificates. It cannot be set while tls.mode is Disabled.
                      type: string
                      minLength: 1
                      maxLength: 253
                      pattern: '^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$'
                    userPasswords:
                      description: >-
                        Whether ProgLogUsers can have generated passwords (their spec.authentication). It needs spec.tls.mode Managed or an issuerRef. Changing it
                        restarts the servers. Defaults to false.
                      type: boolean
                    autoCreatePartitions:
                      description: >-
                        Creates a topic with this many partitions when a client first uses it. If omitted, topics are
                        not created automatically.
                      type: integer
                      format: int64
                      minimum: 1
                      maximum: 10000
                archive:
                  description: Backs the cluster up continuously to object storage, so that you can restore it to any second.
                  type: object
                  required: [url]
                  properties:
                    url:
                      description: The bucket and a folder in it, as `s3://BUCKET/FOLDER`. Each cluster uses its own subfolder.
                      type: string
                      maxLength: 512
                      pattern: '^s3:/(/[A-Za-z0-9][A-Za-z0-9._-]*)+/?$'
                    endpoint:
                      description: The service, such as `https://s3.example.com`. Defaults to Amazon S3.
                      type: string
                      maxLength: 512
                      pattern: '^https?://([A-Za-z0-9.-]+|\[[0-9a-fA-F:]+\])(:[0-9]{1,5})?/?$'
                    region:
                      description: The bucket's region. Defaults to us-east-1.
                      type: string
                      maxLength: 63
                      pattern: '^[a-z0-9]([-a-z0-9]*[a-z0-9])?$'
                    credentialsSecret:
                      description: >-
                        A Secret with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, and ca.crt if the service needs it. Defaults to the pods' own identity: a
                        web identity, EKS Pod Identity or the node's role.
                      type: string
                      maxLength: 253
                      pattern: '^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$'
                    interval:
                      description: How often new records are uploaded, which is how much a restore may lack. Defaults to 10s.
                      type: string
                      maxLength: 24
                      pattern: '^([0-9]+(\.[0-9]+)?(ms|s|m|h|d|w))+$'
                      x-kubernetes-validations:
                        - rule: self.contains('d') || self.contains('w') || duration(self) >= duration('1s') && duration(self) <= duration('999s')
                          message: must be 1s to 999s
                    retention:
                      description: How far back a restore can go. Defaults to 7d.
                      type: string
                      maxLength: 24
                      pattern: '^([0-9]+(\.[0-9]+)?(ms|s|m|h|d|w))+$'
                      x-kubernetes-validations:
                        - rule: self.contains('d') || self.contains('w') || duration(self) >= duration('1m')
                          message: must be 1m or more
                    localBytes:
                      description: >-
                        Beyond this size, such as 20Gi, the oldest records leave the volumes, and the bucket has their only copy. About half of
                        storage.size, and at least four times log.maxStoreBytes. If omitted, all records stay.
                      x-kubernetes-int-or-string: true
                      maxLength: 24
                      pattern: '^[0-9]{1,16}(\.[0-9]{1,3})? ?([kKMGTP]i?)?B?$'
                      minimum: 8388608
                      maximum: 1125899906842624
                restore:
                  description: Restores a backup into a new cluster. It has no effect on a cluster that has already started.
                  type: object
                  required: [url]
                  properties:
                    url:
                      description: The bucket and a folder in it, as `s3://BUCKET/FOLDER`. Each cluster uses its own subfolder.
                      type: string
                      maxLength: 512
                      pattern: '^s3:/(/[A-Za-z0-9][A-Za-z0-9._-]*)+/?$'
                    endpoint:
                      description: The service, such as `https://s3.example.com`. Defaults to Amazon S3.
                      type: string
                      maxLength: 512
                      pattern: '^https?://([A-Za-z0-9.-]+|\[[0-9a-fA-F:]+\])(:[0-9]{1,5})?/?$'
                    region:
                      description: The bucket's region. Defaults to us-east-1.
                      type: string
                      maxLength: 63
                      pattern: '^[a-z0-9]([-a-z0-9]*[a-z0-9])?$'
                    credentialsSecret:
                      description: >-
                        A Secret with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, and ca.crt if the service needs it. Defaults to the pods' own identity: a
                        web identity, EKS Pod Identity or the node's role.
                      type: string
                      maxLength: 253
                      pattern: '^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$'
                    clusterID:
                      description: The `status.clusterID` of the cluster that was archived. Defaults to the only one in the archive.
                      type: string
                      maxLength: 255
                      pattern: '^[A-Za-z0-9._-]+$'
                    time:
                      description: >-
                        The time to restore to, such as `2026-11-21T15:04:05Z`. Later records are left out. If omitted,
                        everything is restored.
                      type: string
                      maxLength: 40
                      pattern: '^[0-9-]{10}T[0-9:.]{8,}(Z|[+-][0-9:]{5})$'
            status:
              description: What the operator observed when something last changed. Only the operator writes it.
              type: object
              # Helm 4 and Flux take a resource without a status for ready, and wait for one whose generation has not been observed.
              default: {observedGeneration: 0}
              properties:
                observedGeneration:
                  description: The metadata.generation that this status refers to.
                  type: integer
                  format: int64
                operator:
                  description: >-
                    The operator that serves this ProgLog, as NAMESPACE/NAME of its Lease. Other operators leave the
                    ProgLog alone until that Lease is gone or has not changed for a minute.
                  type: string
                replicas:
                  description: The number of pods.
                  type: integer
                  format: int32
                readyReplicas:
                  description: The number of ready pods.
                  type: integer
                  format: int32
                selector:
                  description: The pods' label selector, which `kubectl scale` and autoscalers read.
                  type: string
                endpoint:
                  description: Where clients inside Kubernetes connect, as host:port.
                  type: string
                image:
                  description: The image that the servers run. During a change, the former one until none runs it.
                  type: string
                tlsMode:
                  description: The TLS mode in force; spec.tls.mode is the desired one.
                  type: string
                clusterID:
                  description: The ID of the cluster, generated once at the first start.
                  type: string
                firstMember:
                  description: >-
                    The server that starts the cluster, and the identity of its volume, recorded beforehand. If that
                    volume is lost before anything else is known, no second cluster is started in its place.
                  type: object
                  properties:
                    name:
                      type: string
                    incarnation:
                      type: string
                users:
                  description: The Secrets of spec.users.
                  type: array
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [name]
                  items:
                    description: A user and its Secret.
                    type: object
                    required: [name, secret]
                    properties:
                      name:
                        description: The user's name.
                        type: string
                      secret:
                        description: The name of the Secret with its certificate.
                        type: string
                leader:
                  description: The name of the leader. Absent while there is none.
                  type: string
                leaderlessSince:
                  description: >-
                    Since when servers have been running without a leader. Present only if the cluster has ProgLogUsers,
                    which report it after 30 seconds.
                  type: string
                  format: date-time
                lastValidSpec:
                  description: The spec that is in force. It has the last valid value of each part that is invalid now.
                  type: object
                  x-kubernetes-preserve-unknown-fields: true
                  x-kubernetes-map-type: atomic
                rollout:
                  description: Present from a change of the pods until all servers have settled with it.
                  type: object
                  properties:
                    fallback:
                      description: The SHA-256 digest of the former template and settings, which the cluster's ConfigMap holds.
                      type: string
                    formerSpec:
                      description: The spec from before the change.
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                      x-kubernetes-map-type: atomic
                    template:
                      description: The fingerprint of the template that is tried.
                      type: string
                    omitsPlaceholders:
                      description: Whether a quota has no room for a placeholder beside the new pod.
                      type: boolean
                    awaited:
                      description: The server that is trying the change.
                      type: object
                      properties:
                        pod:
                          description: The name of its pod.
                          type: string
                        stopped:
                          description: The UID of the pod that is stopped for the try.
                          type: string
                        started:
                          description: The UID of the pod that has the change.
                          type: string
                        others:
                          description: The other voters as POD/UID/RESTARTS. The loss of one ends the try.
                          type: array
                          items:
                            description: One running server.
                            type: string
                        since:
                          description: The time from which spec.rolloutDeadline counts.
                          type: string
                        lastProgress:
                          description: When it was last seen to open its log, to catch up or to wait for the others.
                          type: string
                    failure:
                      description: Present while the change is rolled back.
                      type: object
                      properties:
                        message:
                          description: The pod, and what the scheduler, the kubelet or the server said.
                          type: string
                        attempt:
                          description: The template and the deadline that failed. They are not tried again.
                          type: string
                        request:
                          description: >-
                            The generation and the restart annotation, if a person made the change. Nothing is tried
                            again while both stay.
                          type: string
                        haltsOthers:
                          description: Whether the change was the operator's own, and other clusters therefore do not get it.
                          type: boolean
                leaderZone:
                  description: >-
                    The state of spec.leader.preferredZone.
                  type: object
                  properties:
                    preferred:
                      description: >-
                        The zone that the other fields refer to.
                      type: string
                    message:
                      description: >-
                        Whether the leader is in the zone, and if not, why.
                      type: string
                    candidate:
                      description: >-
                        The pod that leadership is going to be moved to.
                      type: string
                    term:
                      description: >-
                        The term of the leader that is going to hand over.
                      type: integer
                      format: int64
                    moveAt:
                      description: >-
                        When leadership is moved. Without a candidate, when that was last planned.
                      type: string
                      format: date-time
                    attempts:
                      description: >-
                        Recent moves. Each doubles the wait before the next.
                      type: integer
                      format: int64
                routeKinds:
                  description: >-
                    The kinds of routes that the operator has created, so that it can delete them again.
                  type: array
                  items:
                    description: TLSRoute or Ingress.
                    type: string
                members:
                  description: The state of each server.
                  type: array
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [name]
                  items:
                    description: One server.
                    type: object
                    required: [name, ready]
                    properties:
                      name:
                        description: The name of the pod.
                        type: string
                      ready:
                        description: Whether the server responds to requests.
                        type: boolean
                      node:
                        description: The node of the pod. While the pod has none, the last one that used its volume.
                        type: string
                      zone:
                        description: The label topology.kubernetes.io/zone of the pod, or else of its node.
                        type: string
                      role:
                        description: >-
                          voter, which counts towards the quorum, or learner, which copies the log but does not count.
                          Absent while the server has not joined the cluster.
                        type: string
                        enum: [voter, learner]
                      leader:
                        description: Whether the server is the leader.
                        type: boolean
                      incarnation:
                        description: >-
                          The identity of the server's data directory. With another one, it counts as a new server even
                          if the name is the same.
                        type: string
                      matchIndex:
                        description: The last entry of the leader's log that the server is known to have.
                        type: integer
                        format: int64
                      commitIndex:
                        description: The last entry that the server knows to be on a quorum of disks.
                        type: integer
                        format: int64
                      lag:
                        description: How many entries the server is behind the leader.
                        type: integer
                        format: int64
                      volumeBytes:
                        description: The size of the server's file system.
                        type: integer
                        format: int64
                      volumeUsedBytes:
                        description: The part of volumeBytes that is in use. It may be off by 5% of the volume.
                        type: integer
                        format: int64
                      address:
                        description: >-
                          Where gRPC clients connect, as host:port: the load balancer's address, a node's port or the
                          Service's name, depending on spec.access.type. Absent until there is one.
                        type: string
                      httpAddress:
                        description: Where clients of the JSON API connect, as host:port.
                        type: string
                      message:
                        description: What is wrong with the server. Absent if nothing is.
                        type: string
                plan:
                  description: The remaining steps, in order. Empty when everything matches the spec.
                  type: array
                  x-kubernetes-list-type: atomic
                  items:
                    description: One step.
                    type: object
                    required: [step, reason]
                    properties:
                      step:
                        description: What to do, such as `restart Pod log-0`.
                        type: string
                      reason:
                        description: Why the step is needed.
                        type: string
                      heldBackBy:
                        description: What the step is waiting for. Absent if it is not held back.
                        type: string
                certificates:
                  description: When certificates expire, and the progress of a change of the authority's key.
                  type: object
                  properties:
                    authorityExpiry:
                      description: When the signing authority expires.
                      type: string
                      format: date-time
                    earliestExpiry:
                      description: When the first of all certificates in use expires, unless it is renewed.
                      type: string
                      format: date-time
                    rollStage:
                      description: >-
                        The stage of a change of the authority's key: Trusting (the old key signs, the new one is
                        trusted too) or Signing (the new key signs, the old one is still trusted). Absent if no change
                        is in progress.
                      type: string
                    lastRoll:
                      description: >-
                        The value of the annotation proglog.io/roll-authority that was last carried out. A different
                        value starts the next change.
                      type: string
                recovery:
                  description: >-
                    Set while a quorum is permanently lost: which server could continue alone, and what may be lost.
                    `kubectl annotate plog NAME proglog.io/recover=TOKEN` starts the recovery.
                  type: object
                  properties:
                    token:
                      description: >-
                        The value for the annotation proglog.io/recover. It is valid only for the situation described
                        here.
                      type: string
                    clusterID:
                      description: The cluster that would be abandoned.
                      type: string
                    survivor:
                      description: The server with the most up-to-date log, which would continue alone.
                      type: string
                    lastIndex:
                      description: The last entry of its log.
                      type: integer
                      format: int64
                    lostAfter:
                      description: >-
                        The end of its topic `log`. Acknowledged records from this offset on may be lost, and new
                        records get their offsets.
                      type: integer
                      format: int64
                    message:
                      description: The situation in a sentence.
                      type: string
                    abandonedClaims:
                      description: The other servers' PVCs, which the recovery would delete.
                      type: array
                      items:
                        description: A claim's UID.
                        type: string
                lastRecovery:
                  description: What was abandoned when the cluster last continued without a quorum. This is kept.
                  type: object
                  properties:
                    time:
                      description: When the operator saw that the recovery was done.
                      type: string
                      format: date-time
                    abandonedClusterID:
                      description: The cluster that was abandoned. Servers that still belong to it are not admitted.
                      type: string
                    clusterID:
                      description: The cluster that continued.
                      type: string
                    survivor:
                      description: The server that continued alone.
                      type: string
                    lastIndex:
                      description: The last entry that this server had from the old cluster.
                      type: integer
                      format: int64
                    lostAfter:
                      description: Records of the topic `log` from this offset on may be lost.
                      type: integer
                      format: int64
                    abandonedClaims:
                      description: The other servers' PVCs that are yet to be deleted.
                      type: array
                      items:
                        description: A claim's UID.
                        type: string
                    earlierClusterIDs:
                      description: The clusters that earlier recoveries abandoned.
                      type: array
                      items:
                        description: A cluster's ID.
                        type: string
                    message:
                      description: What may have been lost, in a sentence.
                      type: string
                pendingDeletions:
                  description: >-
                    Topics that will be deleted, because their ProgLogTopic had whenDeleted Delete and is gone. To keep one, apply that resource
                    again, or name the topic in the annotation proglog.io/keep-topics.
                  type: array
                  x-kubernetes-list-type: atomic
                  items:
                    description: One topic that will be deleted.
                    type: object
                    properties:
                      topic:
                        description: The topic's name in the cluster.
                        type: string
                      resource:
                        description: The ProgLogTopic that it belonged to, as NAMESPACE/NAME.
                        type: string
                      time:
                        description: The topic is not deleted before this time.
                        type: string
                        format: date-time
                      message:
                        description: A human-readable message, with the command that cancels the deletion.
                        type: string
                pendingQueueDeletions:
                  description: >-
                    Queues that will be deleted, because their ProgLogQueue had whenDeleted Delete and is gone. To keep one, apply that resource
                    again, or name the queue in the annotation proglog.io/keep-queues.
                  type: array
                  x-kubernetes-list-type: atomic
                  items:
                    description: One queue that will be deleted.
                    type: object
                    properties:
                      queue:
                        description: The queue's name in the cluster.
                        type: string
                      resource:
                        description: The ProgLogQueue that it belonged to, as NAMESPACE/NAME.
                        type: string
                      time:
                        description: The queue is not deleted before this time.
                        type: string
                        format: date-time
                      message:
                        description: A human-readable message, with the command that cancels the deletion.
                        type: string
                topicOwnersCheckedFor:
                  description: >-
                    The UID and cluster ID of a cluster that started with another cluster's topics. It is set once none of them has that
                    other cluster's mark for deletion.
                  type: string
                uncheckedTopicIDs:
                  description: >-
                    The topics that were deleted when topicOwnersCheckedFor was set, for as long as they can be undeleted. One that comes
                    back is kept, because its mark for deletion may be the other cluster's.
                  type: array
                  items:
                    type: string
                heldUntil:
                  description: >-
                    Retention and merges are on hold until then. To end the hold, set the annotation proglog.io/resume to this
                    value.
                  type: string
                  format: date-time
                archive:
                  description: The state of the backup.
                  type: object
                  properties:
                    restorableUntil:
                      description: The cluster can be restored up to this moment at least. It is updated about every ten minutes.
                      type: string
                      format: date-time
                    problem:
                      description: Why uploads fail.
                      type: string
                    remote:
                      description: Present once records are only in the archive. Sizes are updated when they have changed by 10%.
                      type: object
                      properties:
                        bytes:
                          description: The size of the records in object storage.
                          type: integer
                          format: int64
                        borrowedBytes:
                          description: The part of bytes that is still in the folder of the cluster that this one was restored from.
                          type: integer
                          format: int64
                        localBytes:
                          description: The size of the records on the leader's volume.
                          type: integer
                          format: int64
                        service:
                          description: The endpoint and the region at which the leader has used the archive. `spec.archive` must keep them while they work.
                          type: string
                        problem:
                          description: Why the leader cannot read some of the records.
                          type: string
                kafka:
                  description: The values for `bootstrap.servers` of Kafka clients.
                  type: object
                  properties:
                    bootstrapServers:
                      description: For clients inside Kubernetes.
                      type: string
                    externalBootstrapServers:
                      description: For clients outside. One address in front of all servers if there is one, or else that of each broker.
                      type: string
                    listeners:
                      description: The entries of spec.kafka.listeners.
                      type: array
                      x-kubernetes-list-type: atomic
                      items:
                        description: One listener.
                        type: object
                        properties:
                          name:
                            description: Its name in the spec.
                            type: string
                          bootstrapServers:
                            description: Where its clients start. Absent until every server has been restarted with it.
                            type: string
                          warning:
                            description: Says that passwords or tokens cross it in the clear.
                            type: string
                clusterVersion:
                  description: >-
                    The cluster version, which decides the formats and features. A new cluster has version 6.
                  type: object
                  properties:
                    present:
                      description: The version that the cluster has.
                      type: integer
                      format: int64
                    next:
                      description: The newest version that all servers support, if it is a newer one.
                      type: integer
                      format: int64
                    nextSince:
                      description: The time since which all servers have supported it.
                      type: string
                      format: date-time
                    nextDue:
                      description: When the operator raises the cluster's version to it.
                      type: string
                      format: date-time
                conditions:
                  description: >-
                    Ready (everything in the spec is in place and working), Progressing (steps are in progress or waiting) and
                    Degraded (a person has to act). Reconciling is present only while a ready cluster does not match a changed
                    spec yet, and Stalled instead if a person has to act first. Held (retention and merges are paused) is
                    present once the cluster has had a hold. GrantsOverlap is present while a prefix of spec.grants takes names
                    from another namespace, or is shared. Open is present while the servers have no TLS.
                  type: array
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [type]
                  items:
                    description: One condition, as in the Kubernetes API conventions.
                    type: object
                    required: [type, status, reason, message, lastTransitionTime]
                    properties:
                      type:
                        description: Ready, Progressing, Degraded, Reconciling, Stalled, ProblemReported, Resizing, Held, GrantsOverlap or Open.
                        type: string
                      status:
                        description: True, False or Unknown.
                        type: string
                        enum: ["True", "False", Unknown]
                      reason:
                        description: The reason in one word, for programs.
                        type: string
                      message:
                        description: A human-readable message.
                        type: string
                      lastTransitionTime:
                        description: When the status last changed from one value to another.
                        type: string
                        format: date-time
                      observedGeneration:
                        description: The metadata.generation that this condition refers to.
                        type: integer
                        format: int64
