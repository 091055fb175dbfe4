apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: proglogusers.proglog.io
spec:
  group: proglog.io
  scope: Namespaced
  names:
    kind: ProgLogUser
    listKind: ProgLogUserList
    plural: proglogusers
    singular: progloguser
    shortNames: [ploguser]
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
          description: The ProgLog that the client uses.
          jsonPath: .spec.log.name
        - name: Secret
          type: string
          description: The Secret with its certificate and the servers' addresses.
          jsonPath: .status.secret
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
            A ProgLogUser is a client of a ProgLog. It gets a Secret of its name, of type kubernetes.io/tls, with a certificate, the servers' addresses and
            configurations for logctl and Kafka clients. `kubectl explain progloguser.spec` describes its settings.
          type: object
          required: [spec]
          properties:
            apiVersion:
              description: Always proglog.io/v1alpha1.
              type: string
            kind:
              description: Always ProgLogUser.
              type: string
            metadata:
              type: object
            spec:
              description: What the client may do.
              type: object
              required: [log, rules]
              properties:
                log:
                  description: Which ProgLog the client uses. In another namespace, it must grant the topics (its spec.grants).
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
                authentication:
                  description: >-
                    How the Kafka configurations in its Secret identify the client. With Password, the Secret also has a generated password for SCRAM, and the
                    ProgLog needs spec.kafka.userPasswords. It has a certificate in both cases.
                  type: string
                  enum: [Certificate, Password]
                  default: Certificate
                quotas:
                  description: Limits for this client, in addition to those of its namespace's grant. A client that exceeds a rate is slowed down.
                  type: object
                  properties:
                    produceRate:
                      description: Bytes per second that it may append, such as 1048576 or 10Mi. If omitted, there is no limit of its own.
                      x-kubernetes-int-or-string: true
                      minimum: 1
                      maxLength: 24
                      maximum: 1125899906842624
                      pattern: '^[0-9]{1,16}(\.[0-9]{1,3})? ?([kKMGTP]i?)?B?$'
                    consumeRate:
                      description: >-
                        Bytes per second that it may read from each server, such as 1048576 or 10Mi. If omitted, there
                        is no limit of its own.
                      x-kubernetes-int-or-string: true
                      minimum: 1
                      maxLength: 24
                      maximum: 1125899906842624
                      pattern: '^[0-9]{1,16}(\.[0-9]{1,3})? ?([kKMGTP]i?)?B?$'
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
                rules:
                  description: What it may do with which topics. What no rule permits is denied.
                  type: array
                  maxItems: 16
                  x-kubernetes-list-type: atomic
                  items:
                    description: One rule.
                    type: object
                    anyOf: [{required: [topics]}, {required: [subjects]}]
                    properties:
                      topics:
                        description: >-
                          Names of topics, or a prefix followed by *, such as `shop.*`. `log` is the topic that every cluster
                          has.
                        type: array
                        minItems: 1
                        maxItems: 64
                        x-kubernetes-list-type: set
                        items:
                          description: One name or beginning.
                          type: string
                          minLength: 1
                          maxLength: 250
                          pattern: '^[A-Za-z0-9._-]*[*]?$'
                      subjects:
                        description: >-
                          Subjects of the schema registry: names, or a prefix followed by *, such as `shop/*`. Each counts as a topic of its name.
                          The subjects T-key and T-value need no entry: they have the permissions of topic T.
                        type: array
                        minItems: 1
                        maxItems: 64
                        x-kubernetes-list-type: set
                        items:
                          description: One name or prefix.
                          type: string
                          minLength: 1
                          maxLength: 250
                          pattern: '^[A-Za-z0-9._/-]*[*]?$'
                      groups:
                        description: >-
                          Consumer groups that the client may use: names, or a prefix followed by *. If no rule has this field, a consumer may use
                          all groups under the granted prefixes of its topics. A permission on a group gives none on a topic of that name.
                        type: array
                        maxItems: 64
                        x-kubernetes-list-type: set
                        items:
                          description: One name or prefix.
                          type: string
                          minLength: 1
                          maxLength: 250
                          pattern: '^[A-Za-z0-9._-]*[*]?$'
                      transactionalIDs:
                        description: >-
                          Transactional IDs that the client may use: names, or a prefix followed by *. If no rule has this field, a producer may use
                          all IDs under the granted prefixes of its topics.
                        type: array
                        maxItems: 64
                        x-kubernetes-list-type: set
                        items:
                          description: One name or prefix.
                          type: string
                          minLength: 1
                          maxLength: 250
                          pattern: '^[A-Za-z0-9._-]*[*]?$'
                      actions:
                        description: >-
                          One or more of produce, consume and admin, which creates, changes and deletes topics. With produce or admin,
                          the user may also change and delete the groups and queues that the rule lets it use.
                        type: array
                        minItems: 1
                        maxItems: 4
                        x-kubernetes-list-type: set
                        default: [produce, consume]
                        items:
                          description: One action.
                          type: string
                          enum: [produce, consume, admin, monitor]
                deny:
                  description: What it may not do, whatever a rule permits. A denial also covers groups and transactional IDs with these names.
                  type: array
                  maxItems: 16
                  x-kubernetes-list-type: atomic
                  items:
                    description: One denial.
                    type: object
                    anyOf: [{required: [topics]}, {required: [subjects]}]
                    properties:
                      topics:
                        description: Names of topics, or a prefix followed by *.
                        type: array
                        minItems: 1
                        maxItems: 64
                        x-kubernetes-list-type: set
                        items:
                          description: One name or prefix.
                          type: string
                          minLength: 1
                          maxLength: 250
                          pattern: '^[A-Za-z0-9._-]*[*]?$'
                      subjects:
                        description: >-
                          Subjects of the schema registry: names, or a prefix followed by *. Each counts as a topic of its name.
                        type: array
                        minItems: 1
                        maxItems: 64
                        x-kubernetes-list-type: set
                        items:
                          description: One name or prefix.
                          type: string
                          minLength: 1
                          maxLength: 250
                          pattern: '^[A-Za-z0-9._/-]*[*]?$'
                      actions:
                        description: The actions that are denied.
                        type: array
                        minItems: 1
                        maxItems: 4
                        x-kubernetes-list-type: set
                        default: [produce, consume, admin]
                        items:
                          description: One action.
                          type: string
                          enum: [produce, consume, admin, monitor]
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
                subject:
                  description: What the client is called in rules and in the servers' logs, which is the common name of its certificate.
                  type: string
                secret:
                  description: The Secret with its certificate. Absent if certificates do not come from the operator.
                  type: string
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
