# Who can read and change what, at every port of every documented way to start. test_doors.py tries each cell.
#
# A row is named after the file that has it, with a number from that file's second example on. Its value lists the ports
# that Docker or Kubernetes opens to the outside. A port listens on all addresses, unless it says "loopback".
#
#   stranger     has no credential; in gossip, it is another logd without a certificate or a key
#   web page     is a stranger in a browser, under the host name rebind.example.com
#   reader       has the manual's rule `p, staff, **, consume, allow`, and a certificate, a token or a password
#   denied       is a reader with the manual's or the chart's denial, or one on `*`
#   denied log   is a reader with a denial on `log`
#   expired      had every permission, and connected before its certificate or token expired; one is an administrator
#
# A cell has a word if at least one of its requests gets through. doors_requests.py lists them.
#
#   reads     health    the probes
#             servers   the servers' addresses, and what the API offers
#             log       the records of the topic `log`
#             records   those of other topics
#             names     topics, groups, queues and transactions, with their offsets and settings
#             schemas
#             cluster   status, files, ACLs, users and quotas
#   changes   records   writes them
#             schemas
#             offsets   joins a group, commits, and takes and finishes jobs
#             queues    purges, deletes or configures a queue or a group
#             topics    creates, deletes or configures one
#             access    ACLs, users and quotas
#             cluster   members, advertised addresses, limits, holds and mirrors

doors:
  - &open-http
    stranger: reads servers log records names; changes records offsets queues
    web page: nothing
  - &open-registry
    stranger: reads servers schemas; changes schemas
    web page: nothing
  - &open-rpc
    stranger: reads servers log records names schemas cluster; changes records schemas offsets queues topics access cluster
  - &open-gossip
    stranger: reads servers; changes cluster
  - &open-kafka
    stranger: reads servers log records names cluster; changes records offsets queues topics access cluster
  - &ops
    stranger: reads health names
    web page: nothing
  - &closed
    stranger: nothing
  - &guarded
    stranger: nothing
    reader: reads servers log records names; changes offsets
    expired: nothing
  - &guarded-rpc
    <<: *guarded
    reader: reads servers log records names schemas; changes offsets
  - &denying
    <<: *guarded
    denied: reads servers
    denied log: reads servers records names; changes offsets
  - &denying-rpc
    <<: *guarded-rpc
    denied: reads servers
    denied log: reads servers records names schemas; changes offsets
  # Everybody is ANONYMOUS here, whom no rule allows the survey's names.
  - &anonymous
    stranger: reads servers
    reader: reads servers
    expired: reads servers

table:
  # Without certificates

  - rows:
      docs/operating/tiering.md:
      docs/quickstart.md 2:
      docs/using/kafka.md:
      packaging/logd.yaml:
    ports: &local
      8080 http, loopback: *open-http
      8400 rpc, loopback: *open-rpc
      8401 gossip, UDP too, loopback: *open-gossip
      8402 ops, loopback: *ops
      9092 kafka, loopback: *open-kafka

  - rows:
      README.md 2:
      docs/operating/tracing.md:
      docs/quickstart.md:
      docs/using/first-program.md:
    ports: &dev
      <<: *local
      8081 registry, loopback: *open-registry

  - rows:
      a password file with --dev:
    ports:
      <<: *dev
      9092 kafka, loopback: *closed

  # These do not start.
  - rows:
      a password file without certificates:
      login=password without certificates:
    ports: {}

  - rows:
      docs/using/application-tests.md 2:
    ports: &container
      8080 http: *open-http
      8081 registry: *open-registry
      8400 rpc: *open-rpc
      8401 gossip, UDP too: *open-gossip
      8402 ops: *ops
      9092 kafka: *open-kafka

  - rows:
      docs/using/application-tests.md: 127.0.0.1:9092:9092, 127.0.0.1:8400:8400, 127.0.0.1:8080:8080, 127.0.0.1:8081:8081
    ports:
      <<: *container
      19092 kafka: *open-kafka

  - rows:
      a bare ProgLog without TLS:
      manifests/samples/plaintext.yaml:
    ports:
      8080 http: *open-http
      8400 rpc: *open-rpc
      8401 gossip, UDP too: {stranger: reads servers}
      8402 ops: *ops
      9092 kafka: *open-kafka
      9094 kafka: *open-kafka

  # With certificates

  - rows:
      docs/operating/standalone.md:
    ports: &standalone
      8080 http, TLS: *denying
      8400 rpc, TLS: *denying-rpc
      8401 gossip, UDP too: *closed
      8402 ops: *ops
      9092 kafka, TLS: *denying

  # Tokens, and a password file.
  - rows:
      docs/operating/security.md:
      docs/using/kafka.md 2:
    ports: &secure
      8080 http, TLS: *guarded
      8400 rpc, TLS: *guarded-rpc
      8401 gossip, UDP too: *closed
      8402 ops: *ops
      9092 kafka, TLS: *guarded

  - rows:
      certificates with a registry, no gossip key and max-metric-series 0:
    ports:
      <<: *secure
      8081 registry, TLS: {stranger: nothing, reader: reads servers schemas, expired: nothing}
      8401 gossip, UDP too: {stranger: reads servers}
      8402 ops: {stranger: reads health, web page: nothing}

  - rows:
      docs/operating/listeners.md:
    ports:
      8080 http, TLS: *guarded
      8400 rpc, TLS: *guarded-rpc
      8401 gossip, UDP too: *closed
      8402 ops: *ops
      9092 kafka: *anonymous
      9093 kafka, TLS: *guarded

  - rows:
      README.md: NodePort 8080, 8400, 9094
      a bare ProgLog: LoadBalancer 8080, 8400, 9094
      docs/kubernetes/external-access.md: LoadBalancer 8080, 8400, 9092, 9094
      docs/kubernetes/external-access.md 2: NodePort 8080, 8400, 9092, 9094
      docs/kubernetes/external-access.md 3:
      docs/kubernetes/external-access.md 4: LoadBalancer 8080, 8400, 9092, 9094
      docs/kubernetes/install.md:
      docs/kubernetes/operator.md: LoadBalancer 8080, 8400, 9094
      docs/operating/backup.md: LoadBalancer 8080, 8400, 9094
      docs/operating/one-address.md:
      docs/reference/kubernetes.md: LoadBalancer 8080, 8400, 9092, 9094
      docs/tutorial.md: NodePort 8080, 8400, 9094
      docs/using/kafka.md 3: LoadBalancer 8080, 8400, 9094
      manifests/samples/cloud.yaml: LoadBalancer for some 8080, 8400, 9094
      manifests/samples/kind.yaml: NodePort 8080, 8400, 9094
      manifests/samples/proglog.yaml: LoadBalancer 8080, 8400, 9094
    ports: &pod
      <<: *secure
      9094 kafka, TLS: *guarded

  - rows:
      charts/proglog/values.yaml: LoadBalancer 8080, 8400, 9094
    ports:
      <<: *standalone
      9094 kafka, TLS: *denying

  - rows:
      docs/kubernetes/listeners.md: LoadBalancer 8080, 8400, 9094, 9096
    ports:
      <<: *pod
      9095 kafka: *anonymous
      9096 kafka, TLS: *guarded
