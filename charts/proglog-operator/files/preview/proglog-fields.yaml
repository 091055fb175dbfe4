# What a ProgLog has for teams, beside the fields of manifests/crd/proglogs.proglog.io.yaml.
spec:
  grants:
    description: >-
      Which topics the ProgLogTopics and ProgLogUsers of other namespaces may name. Those in the log's own namespace may name all.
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
          description: How the names of its topics begin, such as `shop.`.
          type: string
          minLength: 1
          maxLength: 249
          pattern: '^[A-Za-z0-9._-]+$'
        limits:
          description: What its topics may use together. Whoever goes beyond a rate waits; everything else is refused.
          type: object
          default: {}
          properties:
            produceRate:
              description: Bytes a second that may be appended. Absent means no limit.
              type: integer
              format: int64
              minimum: 1
              maximum: 1125899906842624
            consumeRate:
              description: Bytes a second that may be read from each server. Absent means no limit.
              type: integer
              format: int64
              minimum: 1
              maximum: 1125899906842624
            partitions:
              description: How many partitions the topics may have in all. Absent means no limit.
              type: integer
              format: int64
              minimum: 0
              maximum: 65536
            keptBytes:
              description: >-
                How many bytes the topics may be set to keep in all, which is retentionBytes times the partitions of each. Absent means no limit.
              type: integer
              format: int64
              minimum: 1
              maximum: 1125899906842624
  versionDelay:
    description: >-
      How long all servers must have supported a newer version of the cluster before the operator raises it. From then on, servers of an earlier release
      cannot come back; until then, setting the image back works. A log without records does not wait.
    type: string
    maxLength: 24
    pattern: '^([0-9]{1,5}h)?([0-9]{1,6}m)?([0-9]{1,8}s)?$'
    default: 24h
  kafka:
    description: Settings for clients that speak Kafka's protocol.
    type: object
    default: {}
    properties:
      usersSecret:
        description: >-
          A Secret whose key `users.yaml` lists the users who log in with a password (SASL). `spec.acl` says what they may do. Absent means that
          clients need certificates.
        type: string
        minLength: 1
        maxLength: 253
        pattern: '^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$'
      autoCreatePartitions:
        description: How many partitions a topic gets that a client names first. Absent means that such a topic is an error.
        type: integer
        format: int64
        minimum: 1
        maximum: 10000
  archive:
    description: Copies the log to object storage all the time, so that any second can be restored.
    type: object
    required: [url]
    properties:
      url:
        description: The bucket and a folder in it, as `s3://BUCKET/FOLDER`. Each cluster has a folder of its own below.
        type: string
        maxLength: 512
        pattern: '^s3:/(/[A-Za-z0-9][A-Za-z0-9._-]*)+/?$'
      endpoint:
        description: The service, such as `https://s3.example.com`. Absent means Amazon S3.
        type: string
        maxLength: 512
        pattern: '^https?://([A-Za-z0-9.-]+|\[[0-9a-fA-F:]+\])(:[0-9]{1,5})?/?$'
      region:
        description: The bucket's region. Absent means us-east-1.
        type: string
        maxLength: 63
        pattern: '^[a-z0-9]([-a-z0-9]*[a-z0-9])?$'
      credentialsSecret:
        description: >-
          A Secret with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, and ca.crt if the service needs it. Absent means the web identity of the pods'
          service account.
        type: string
        maxLength: 253
        pattern: '^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$'
      interval:
        description: How often new records are uploaded, which is how much a restore may lack. Absent means 10s.
        type: string
        maxLength: 4
        pattern: '^[1-9][0-9]{0,2}s$'
      retention:
        description: How far back a restore can go. Absent means 7d.
        type: string
        maxLength: 6
        pattern: '^[1-9][0-9]{0,4}[mhd]$'
  restore:
    description: Begins a new log with what an archive has. It has no effect on a log that has begun.
    type: object
    required: [url]
    properties:
      url:
        description: The bucket and a folder in it, as `s3://BUCKET/FOLDER`. Each cluster has a folder of its own below.
        type: string
        maxLength: 512
        pattern: '^s3:/(/[A-Za-z0-9][A-Za-z0-9._-]*)+/?$'
      endpoint:
        description: The service, such as `https://s3.example.com`. Absent means Amazon S3.
        type: string
        maxLength: 512
        pattern: '^https?://([A-Za-z0-9.-]+|\[[0-9a-fA-F:]+\])(:[0-9]{1,5})?/?$'
      region:
        description: The bucket's region. Absent means us-east-1.
        type: string
        maxLength: 63
        pattern: '^[a-z0-9]([-a-z0-9]*[a-z0-9])?$'
      credentialsSecret:
        description: >-
          A Secret with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, and ca.crt if the service needs it. Absent means the web identity of the pods'
          service account.
        type: string
        maxLength: 253
        pattern: '^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$'
      clusterID:
        description: The `status.clusterID` of the log that was archived. Absent means the only one in the archive.
        type: string
        maxLength: 255
        pattern: '^[A-Za-z0-9._-]+$'
      time:
        description: What was appended later is left out, such as after `2026-11-21T15:04:05Z`. Absent means nothing is.
        type: string
        maxLength: 40
        pattern: '^[0-9-]{10}T[0-9:.]{8,}(Z|[+-][0-9:]{5})$'
status:
  archive:
    description: How far the archive is.
    type: object
    properties:
      restorableUntil:
        description: The log can be restored up to this moment at least. It is renewed about every ten minutes.
        type: string
        format: date-time
      problem:
        description: Why uploads fail.
        type: string
  kafka:
    description: What clients of Kafka take for `bootstrap.servers`.
    type: object
    properties:
      bootstrapServers:
        description: For clients inside the Kubernetes cluster.
        type: string
      externalBootstrapServers:
        description: For clients outside, through the Service of each pod.
        type: string
  clusterVersion:
    description: What the cluster can do. Version 2 has topics.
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
        description: Since when they support it.
        type: string
        format: date-time
      nextDue:
        description: When the operator raises the cluster's version to it.
        type: string
        format: date-time
