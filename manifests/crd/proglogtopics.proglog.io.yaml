apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: proglogtopics.proglog.io
spec:
  group: proglog.io
  scope: Namespaced
  names:
    kind: ProgLogTopic
    listKind: ProgLogTopicList
    plural: proglogtopics
    singular: proglogtopic
    shortNames: [plogtopic]
    categories: [proglog-all]
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        - name: Log
          type: string
          description: The ProgLog that has the topic.
          jsonPath: .spec.log.name
        - name: Topic
          type: string
          description: The topic's name in the cluster.
          jsonPath: .status.topic
        - name: Partitions
          type: integer
          description: How many partitions the topic has.
          jsonPath: .status.partitions
        - name: Records
          type: integer
          description: How many records could be read when they were last counted.
          jsonPath: .status.records
        - name: Status
          type: string
          description: The reason of the Ready condition, in one word; Serving when all is well.
          jsonPath: .status.conditions[?(@.type=="Ready")].reason
        - name: Message
          type: string
          description: The message of the Ready condition.
          jsonPath: .status.conditions[?(@.type=="Ready")].message
          priority: 1
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
      schema:
        openAPIV3Schema:
          description: >-
            A ProgLogTopic is a topic of a ProgLog, which the operator creates and keeps in line with the spec. `kubectl explain
            proglogtopic.spec` describes its settings.
          type: object
          required: [spec]
          properties:
            apiVersion:
              description: Always proglog.io/v1alpha1.
              type: string
            kind:
              description: Always ProgLogTopic.
              type: string
            metadata:
              type: object
            spec:
              description: The topic as it should be.
              type: object
              required: [log]
              properties:
                log:
                  description: Which ProgLog has the topic. One in another namespace must grant the topic's name (spec.grants).
                  type: object
                  required: [name]
                  properties:
                    name:
                      description: The name of the ProgLog.
                      type: string
                      minLength: 1
                      maxLength: 52
                    namespace:
                      description: Its namespace. Defaults to that of this resource.
                      type: string
                      minLength: 1
                      maxLength: 63
                topic:
                  description: >-
                    The topic's name in the cluster, with up to 249 letters, digits, dots, underscores and dashes. Defaults to the name of this
                    resource. Changing it selects another topic, and whenDeleted applies to the previous one.
                  type: string
                  minLength: 1
                  maxLength: 249
                  pattern: '^[A-Za-z0-9._-]+$'
                partitions:
                  description: >-
                    How many partitions the topic has. There can be more later, but never fewer. New records of a key may then go to another partition than
                    its earlier ones.
                  type: integer
                  format: int64
                  minimum: 1
                  maximum: 10000
                  default: 1
                retentionAge:
                  description: >-
                    How long records are kept at least, such as 7d. It replaces the ProgLog's spec.log.retentionAge, and may be longer or shorter.
                    If omitted, the ProgLog's applies.
                  type: string
                  maxLength: 24
                  pattern: '^([0-9]+(\.[0-9]+)?(ms|s|m|h|d|w))+$'
                retentionBytes:
                  description: >-
                    How many bytes each partition keeps at least, such as 1048576 or 1Gi. Topics with neither retentionAge nor retentionBytes
                    share the cluster's limit in bytes.
                  x-kubernetes-int-or-string: true
                  maxLength: 24
                  pattern: '^[0-9]{1,16}(\.[0-9]{1,3})? ?([kKMGTP]i?)?B?$'
                  minimum: 1
                  maximum: 1125899906842624
                cleanupPolicy:
                  description: >-
                    With compact, each key keeps its newest record, and retention does not apply. If omitted, an existing topic keeps its policy, and a new one
                    has delete.
                  type: string
                  enum: [delete, compact, "compact,delete"]
                config:
                  description: >-
                    Kafka's settings of a topic, such as retention.ms. Sizes may be quantities, such as 1Gi. Settings that the servers do not apply
                    are listed in status.configWithoutEffect. An unknown name, a wrong value, or one that contradicts another field makes the spec
                    invalid. Only the retention is reset when it is removed from here; Ready names other settings that the topic still has.
                  type: object
                  nullable: true
                  maxProperties: 64
                  additionalProperties:
                    x-kubernetes-preserve-unknown-fields: true
                whenDeleted:
                  description: >-
                    What happens to the topic when this resource is deleted. Retain keeps it with its records, and a resource of the same name takes it over.
                    Delete deletes it ten minutes later; status.pendingDeletions of the ProgLog says when, and how to cancel it.
                  type: string
                  enum: [Retain, Delete]
                  default: Retain
                adopt:
                  description: Whether to take over a topic that exists and belongs to no other resource, with its records.
                  type: boolean
                  default: false
            status:
              description: What was found. Written by the operator.
              type: object
              # Helm 4 and Flux take a resource without a status for ready, and wait for one whose generation has not been observed.
              default: {observedGeneration: 0}
              properties:
                observedGeneration:
                  description: The metadata.generation that the status refers to.
                  type: integer
                  format: int64
                topic:
                  description: The topic's name in the cluster.
                  type: string
                log:
                  description: The ProgLog in which the topic was last served, as NAMESPACE/NAME.
                  type: string
                configWithoutEffect:
                  description: The settings in spec.config that are accepted, but that the servers do not apply.
                  type: array
                  x-kubernetes-list-type: atomic
                  items:
                    description: The name of one setting.
                    type: string
                lastLoss:
                  description: The topic that this resource served before, if it was deleted by other means.
                  type: object
                  properties:
                    time:
                      description: When the operator noticed it. Ready reports the loss until the annotation proglog.io/loss-seen has this value.
                      type: string
                      format: date-time
                    id:
                      description: The ID of the topic that was lost.
                      type: string
                    records:
                      description: How many records it had when they were last counted.
                      type: integer
                      format: int64
                    message:
                      description: A human-readable message.
                      type: string
                id:
                  description: The topic's ID. A topic that is created later under the same name has another one.
                  type: string
                partitions:
                  description: How many partitions it has.
                  type: integer
                  format: int64
                records:
                  description: How many records can be read, as of measuredAt.
                  type: integer
                  format: int64
                endOffsets:
                  description: The offset of the next record of each partition, as of measuredAt.
                  type: array
                  x-kubernetes-list-type: atomic
                  items:
                    description: One offset.
                    type: integer
                    format: int64
                appendedBytes:
                  description: The size of all records that were ever written to it, as of measuredAt.
                  type: integer
                  format: int64
                measuredAt:
                  description: When records were last counted; at most every five minutes, and only if there are new ones.
                  type: string
                  format: date-time
                conditions:
                  description: Ready, which says whether everything in the spec is in place, and if not, why.
                  type: array
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [type]
                  items:
                    description: One condition, as in the Kubernetes API conventions.
                    type: object
                    required: [type, status, reason, message, lastTransitionTime]
                    properties:
                      type:
                        description: Always Ready.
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
