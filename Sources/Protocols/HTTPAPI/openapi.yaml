openapi: 3.1.0
info:
  title: ProgLog
  version: "1"
  summary: Append, read and stream the records of a replicated log.
  description: |
    Any member of a cluster serves reads, and forwards writes to the leader. A server with TLS requires a client certificate or,
    if it accepts them, a bearer token, and checks its owner's rights.

    Whatever the headers say, a body is read as JSON, or as JSON in gzip. `HEAD` works like `GET`, without the body. Unknown query
    parameters and members are refused.
servers:
  - url: /
security:
  - certificate: []
  - token: []
  - {}
tags:
  - {name: topics, description: "Any topic, with keys, headers and partitions."}
  - {name: queues, description: "Topics as queues of jobs."}
  - {name: log, description: "The topic `log`, as proglog serves it."}
  - {name: description, description: This file.}

paths:
  /topics:
    get:
      operationId: listTopics
      tags: [topics]
      summary: List the topics that the caller may see
      description: The topic `log`, which every cluster has, is not among them.
      responses:
        "200":
          description: The topics, by name.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Topics"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Denied"}
        "503": {$ref: "#/components/responses/Unavailable"}

  /topics/{topic}/records:
    parameters:
      - $ref: "#/components/parameters/topic"
    post:
      operationId: appendRecords
      tags: [topics]
      summary: Append records whose values are JSON
      description: A value is stored with the bytes that it has in the request. All records are appended, or none.
      parameters:
        - $ref: "#/components/parameters/partitionToAppendTo"
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/AppendRequest"}
            example: {records: [{key: customer-7, value: {item: lamp, price: 19.90}}]}
      responses:
        "200": {$ref: "#/components/responses/Places"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Denied"}
        "404": {$ref: "#/components/responses/NotFound"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "421": {$ref: "#/components/responses/NotLeader"}
        "429": {$ref: "#/components/responses/OverQuota"}
        "500": {$ref: "#/components/responses/DiskFailed"}
        "503": {$ref: "#/components/responses/Unavailable"}
        "507": {$ref: "#/components/responses/DiskFull"}
    get:
      operationId: readRecords
      tags: [topics]
      summary: Read records of one partition, with values as JSON
      parameters:
        - $ref: "#/components/parameters/partitionToRead"
        - $ref: "#/components/parameters/offset"
        - $ref: "#/components/parameters/maxRecords"
        - $ref: "#/components/parameters/maxBytes"
        - $ref: "#/components/parameters/waitMilliseconds"
      responses:
        "200":
          description: As many records as are available and fit.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Page"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Denied"}
        "404": {$ref: "#/components/responses/NotFound"}
        "429": {$ref: "#/components/responses/OverQuota"}
        "500": {$ref: "#/components/responses/DiskFailed"}
        "503": {$ref: "#/components/responses/Unavailable"}

  /topics/{topic}/events:
    parameters:
      - $ref: "#/components/parameters/topic"
    get:
      operationId: streamRecords
      tags: [topics]
      summary: Stream records as server-sent events
      description: The records of each partition come in order.
      parameters:
        - name: from
          in: query
          description: >-
            Where to begin: `earliest`, `latest`, a time in RFC 3339, the `id` of an event, or an offset if the stream has one
            partition.
          schema:
            type: string
            default: latest
            anyOf:
              - enum: [earliest, latest]
              - format: date-time
              - $ref: "#/components/schemas/EventID"
              - pattern: "^[0-9]+$"
        - name: partitions
          in: query
          description: Only these. By default all, also those that are added later. A stream reads at most 256.
          explode: false
          schema:
            type: array
            minItems: 1
            items: {$ref: "#/components/schemas/UInt32"}
        - name: follow
          in: query
          description: With `false`, the stream ends once it has caught up.
          schema: {type: boolean, default: true}
        - name: Last-Event-ID
          in: header
          description: >-
            Resumes after that event, on any member. It overrides `from`, unless it is empty. With it, 429 and 503 come as an
            `end` event in an answer with 200, so that a browser tries again.
          schema:
            anyOf:
              - $ref: "#/components/schemas/EventID"
              - const: ""
      responses:
        "200":
          description: |
            Events, each with one line of JSON as its `data`, and a comment after 5 s without one.

            | `event` | `data` | `id` |
            |---|---|---|
            | none (`message`) | `RecordEvent` | yes |
            | `position` | `PositionEvent` | yes |
            | `end` | `EndEvent` | no |
          content:
            text/event-stream:
              schema: {$ref: "#/components/schemas/Event"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Denied"}
        "404": {$ref: "#/components/responses/NotFound"}
        "429": {$ref: "#/components/responses/OverQuota"}
        "500": {$ref: "#/components/responses/DiskFailed"}
        "503": {$ref: "#/components/responses/Unavailable"}

  /topics/{topic}:
    parameters:
      - $ref: "#/components/parameters/topic"
    post:
      operationId: appendBytes
      tags: [topics]
      summary: Append records whose keys and values are encoded bytes
      description: All records are appended, or none.
      parameters:
        - $ref: "#/components/parameters/partitionToAppendTo"
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/AppendBytesRequest"}
            example: {records: [{key: Y3VzdG9tZXItNw==, value: MSBsYW1w}]}
      responses:
        "200": {$ref: "#/components/responses/Places"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Denied"}
        "404": {$ref: "#/components/responses/NotFound"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "421": {$ref: "#/components/responses/NotLeader"}
        "429": {$ref: "#/components/responses/OverQuota"}
        "500": {$ref: "#/components/responses/DiskFailed"}
        "503": {$ref: "#/components/responses/Unavailable"}
        "507": {$ref: "#/components/responses/DiskFull"}
    get:
      operationId: readBytes
      tags: [topics]
      summary: Read records of one partition, with keys and values as encoded bytes
      parameters:
        - $ref: "#/components/parameters/partitionToRead"
        - $ref: "#/components/parameters/offset"
        - $ref: "#/components/parameters/maxRecords"
        - $ref: "#/components/parameters/maxBytes"
        - $ref: "#/components/parameters/waitMilliseconds"
      responses:
        "200":
          description: As many records as are available and fit.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/BytesPage"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Denied"}
        "404": {$ref: "#/components/responses/NotFound"}
        "429": {$ref: "#/components/responses/OverQuota"}
        "500": {$ref: "#/components/responses/DiskFailed"}
        "503": {$ref: "#/components/responses/Unavailable"}

  /append:
    post:
      operationId: appendConditionally
      tags: [topics]
      summary: Append to partitions of any topics, only if partitions end where expected
      description: All records are appended, or none. Values are JSON, as for `/topics/{topic}/records`.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/ConditionalAppendRequest"}
            example: {partitions: [{topic: orders, partition: 0, expected_end_offset: 0, records: [{value: {item: lamp}}]}]}
      responses:
        "200":
          description: The records are durable.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Appended"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Denied"}
        "404": {$ref: "#/components/responses/NotFound"}
        "409":
          description: A partition does not end where expected. Nothing was appended.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/UnexpectedEnds"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "421": {$ref: "#/components/responses/NotLeader"}
        "429": {$ref: "#/components/responses/OverQuota"}
        "500": {$ref: "#/components/responses/DiskFailed"}
        "503": {$ref: "#/components/responses/Unavailable"}
        "507": {$ref: "#/components/responses/DiskFull"}

  /queues:
    get:
      operationId: listQueues
      tags: [queues]
      summary: List the queues that the caller may see
      responses:
        "200":
          description: The queues, by name, without their partitions.
          content:
            application/json:
              schema:
                type: object
                required: [queues]
                additionalProperties: false
                properties:
                  queues: {type: array, items: {$ref: "#/components/schemas/Queue"}}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Denied"}
        "421": {$ref: "#/components/responses/NotLeader"}
        "429": {$ref: "#/components/responses/OverQuota"}
        "503": {$ref: "#/components/responses/Unavailable"}

  /queues/{queue}:
    parameters:
      - $ref: "#/components/parameters/queue"
    put:
      operationId: createQueue
      tags: [queues]
      summary: Create a queue, or add topics and settings to it
      description: >-
        Topics and settings that the request does not name stay as they are.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/QueueRequest"}
            example: {topics: [orders], settings: {share.delivery.count.limit: 3}}
      responses:
        "200":
          description: The queue has these topics and settings.
          content:
            application/json:
              schema:
                type: object
                required: [is_new]
                additionalProperties: false
                properties:
                  is_new: {type: boolean}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Denied"}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/QueueConflict"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "421": {$ref: "#/components/responses/NotLeader"}
        "429": {$ref: "#/components/responses/OverQuota"}
        "500": {$ref: "#/components/responses/DiskFailed"}
        "503": {$ref: "#/components/responses/Unavailable"}
        "507": {$ref: "#/components/responses/DiskFull"}
    get:
      operationId: describeQueue
      tags: [queues]
      summary: Describe a queue
      responses:
        "200":
          description: The queue, with its partitions.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Queue"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Denied"}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/QueueConflict"}
        "421": {$ref: "#/components/responses/NotLeader"}
        "429": {$ref: "#/components/responses/OverQuota"}
        "503": {$ref: "#/components/responses/Unavailable"}
    delete:
      operationId: deleteQueue
      tags: [queues]
      summary: Delete a queue without workers, and its settings
      responses:
        "200":
          description: The queue is deleted. Its topics stay.
          content:
            application/json:
              schema: {type: object, additionalProperties: false}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Denied"}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/QueueConflict"}
        "421": {$ref: "#/components/responses/NotLeader"}
        "429": {$ref: "#/components/responses/OverQuota"}
        "500": {$ref: "#/components/responses/DiskFailed"}
        "503": {$ref: "#/components/responses/Unavailable"}
        "507": {$ref: "#/components/responses/DiskFull"}

  /queues/{queue}/jobs:
    parameters:
      - $ref: "#/components/parameters/queue"
    get:
      operationId: listJobs
      tags: [queues]
      summary: List the locked jobs, and those that wait for a retry
      parameters:
        - name: limit
          in: query
          description: The most jobs of each kind, up to 10,000. By default, 100.
          schema: {$ref: "#/components/schemas/UInt32"}
      responses:
        "200":
          description: The locked jobs come first.
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [has_more, jobs]
                properties:
                  has_more: {type: boolean}
                  jobs:
                    type: array
                    items:
                      type: object
                      required: [topic, partition, offset, state, delivery_count, remaining_milliseconds]
                      additionalProperties: false
                      properties:
                        topic: {type: string}
                        partition: {$ref: "#/components/schemas/UInt32"}
                        offset: {$ref: "#/components/schemas/Offset"}
                        state: {enum: [locked, retrying, retired]}
                        delivery_count: {$ref: "#/components/schemas/UInt32"}
                        remaining_milliseconds: {type: integer, description: The time until its lock or its backoff ends.}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Denied"}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/QueueConflict"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "421": {$ref: "#/components/responses/NotLeader"}
        "429": {$ref: "#/components/responses/OverQuota"}
        "503": {$ref: "#/components/responses/Unavailable"}

  /queues/{queue}/pause:
    parameters:
      - $ref: "#/components/parameters/queue"
    post:
      operationId: pauseQueue
      tags: [queues]
      summary: Stop delivering jobs
      responses:
        "200":
          description: The queue is paused. Workers can still acknowledge.
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Denied"}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/QueueConflict"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "421": {$ref: "#/components/responses/NotLeader"}
        "429": {$ref: "#/components/responses/OverQuota"}
        "500": {$ref: "#/components/responses/DiskFailed"}
        "503": {$ref: "#/components/responses/Unavailable"}
        "507": {$ref: "#/components/responses/DiskFull"}

  /queues/{queue}/resume:
    parameters:
      - $ref: "#/components/parameters/queue"
    post:
      operationId: resumeQueue
      tags: [queues]
      summary: Deliver jobs again
      responses:
        "200":
          description: The queue is not paused.
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Denied"}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/QueueConflict"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "421": {$ref: "#/components/responses/NotLeader"}
        "429": {$ref: "#/components/responses/OverQuota"}
        "500": {$ref: "#/components/responses/DiskFailed"}
        "503": {$ref: "#/components/responses/Unavailable"}
        "507": {$ref: "#/components/responses/DiskFull"}

  /queues/{queue}/purge:
    parameters:
      - $ref: "#/components/parameters/queue"
    post:
      operationId: purgeQueue
      tags: [queues]
      summary: Drop the jobs that wait for a worker or a retry
      responses:
        "200":
          description: So many offsets were dropped.
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [dropped]
                properties:
                  dropped: {type: integer, minimum: 0}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Denied"}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/QueueConflict"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "421": {$ref: "#/components/responses/NotLeader"}
        "429": {$ref: "#/components/responses/OverQuota"}
        "500": {$ref: "#/components/responses/DiskFailed"}
        "503": {$ref: "#/components/responses/Unavailable"}
        "507": {$ref: "#/components/responses/DiskFull"}

  /queues/{queue}/redrive:
    parameters:
      - $ref: "#/components/parameters/queue"
    post:
      operationId: redriveQueue
      tags: [queues]
      summary: Send up to 500 dead letters back
      parameters:
        - name: mode
          in: query
          description: Whether jobs are appended to their topic, for all its readers.
          schema: {enum: [requeue, append_missing, append], default: requeue}
        - name: skip_refused
          in: query
          description: Pass over letters for good if they cannot be sent back.
          schema: {type: boolean, default: false}
        - name: max_jobs
          in: query
          description: By default, 500.
          schema: {$ref: "#/components/schemas/UInt32"}
        - name: cursor
          in: query
          description: From the last answer. It leaves out the letters that were written since the first request.
          schema: {type: string, pattern: "^([0-9]{1,9}-[0-9]{1,18}_?)*$"}
      responses:
        "200":
          description: The numbers of letters that were sent, and skipped for four reasons. Repeat the request while some remain.
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [sent, without_copy, compacted, foreign, refused, remaining, cursor]
                properties:
                  sent: {type: integer, minimum: 0}
                  without_copy: {type: integer, minimum: 0}
                  compacted: {type: integer, minimum: 0}
                  foreign: {type: integer, minimum: 0}
                  refused: {type: integer, minimum: 0}
                  remaining: {type: integer, minimum: 0}
                  cursor: {type: string}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Denied"}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/QueueConflict"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "421": {$ref: "#/components/responses/NotLeader"}
        "429": {$ref: "#/components/responses/OverQuota"}
        "500": {$ref: "#/components/responses/DiskFailed"}
        "503": {$ref: "#/components/responses/Unavailable"}
        "507": {$ref: "#/components/responses/DiskFull"}

  /queues/{queue}/receive:
    parameters:
      - $ref: "#/components/parameters/queue"
    post:
      operationId: receiveRecords
      tags: [queues]
      summary: Lock records for the caller
      description: A lock ends with its acknowledgement or after `lock_milliseconds`.
      parameters:
        - name: max_records
          in: query
          description: 0 is the same as 1. The server returns at most 1,000 records, and about 1 MiB.
          schema: {$ref: "#/components/schemas/UInt32", default: 1}
        - name: base64
          in: query
          description: Every value comes as `value_base64`, so that no parser of JSON changes it.
          schema: {type: boolean, default: false}
        - name: wait_milliseconds
          in: query
          description: Wait this long for a first record. The server waits at most 50 s.
          schema: {$ref: "#/components/schemas/UInt32", default: 0}
      responses:
        "200":
          description: The locked records. There are none if the wait has ended without one.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Deliveries"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Denied"}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/QueueConflict"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "421": {$ref: "#/components/responses/NotLeader"}
        "429": {$ref: "#/components/responses/OverQuota"}
        "500": {$ref: "#/components/responses/DiskFailed"}
        "503": {$ref: "#/components/responses/Unavailable"}
        "507": {$ref: "#/components/responses/DiskFull"}

  /queues/{queue}/acknowledge:
    parameters:
      - $ref: "#/components/parameters/queue"
    post:
      operationId: acknowledgeRecords
      tags: [queues]
      summary: Accept, release, reject or renew records, and append their results
      description: >-
        With `append`, the acknowledgements and the records are written together or not at all, and no action may be `renew`.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/AcknowledgeRequest"}
            example: {receipt: 5f3a9c01d2e4b677-1-0, action: accept}
      responses:
        "200":
          description: The acknowledgements are durable. With `append`, the answer is that of `/append`.
          content:
            application/json:
              schema:
                oneOf:
                  - $ref: "#/components/schemas/Acknowledged"
                  - $ref: "#/components/schemas/Appended"
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Denied"}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/QueueConflict"}
        "410": {$ref: "#/components/responses/LockEnded"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "421": {$ref: "#/components/responses/NotLeader"}
        "429": {$ref: "#/components/responses/OverQuota"}
        "500": {$ref: "#/components/responses/DiskFailed"}
        "503": {$ref: "#/components/responses/Unavailable"}
        "507": {$ref: "#/components/responses/DiskFull"}

  /:
    post:
      operationId: appendToLog
      tags: [log]
      summary: Append records to the topic `log`
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/AppendToLogRequest"}
            example: {record: {value: YQ==}}
      responses:
        "200":
          description: The records are durable, at consecutive offsets.
          content:
            application/json:
              schema:
                type: object
                required: [offset]
                additionalProperties: false
                properties:
                  offset: {$ref: "#/components/schemas/Offset", description: Of the first record.}
                  count: {$ref: "#/components/schemas/UInt32", description: Only in the answer to `records`.}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Denied"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "421": {$ref: "#/components/responses/NotLeader"}
        "429": {$ref: "#/components/responses/OverQuota"}
        "500": {$ref: "#/components/responses/DiskFailed"}
        "503": {$ref: "#/components/responses/Unavailable"}
        "507": {$ref: "#/components/responses/DiskFull"}
    get:
      operationId: readLog
      tags: [log]
      summary: Read records of the topic `log`
      description: >-
        Give at least one parameter. For proglog's clients, they may also be the members of a JSON object in the body.
      parameters:
        - $ref: "#/components/parameters/offset"
        - $ref: "#/components/parameters/maxRecords"
        - $ref: "#/components/parameters/maxBytes"
        - $ref: "#/components/parameters/waitMilliseconds"
      responses:
        "200":
          description: >-
            `records` if the request has a limit, and otherwise `record`, unless a wait has ended without one. The offsets
            are left out for a request that has only `offset`.
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                properties:
                  record: {$ref: "#/components/schemas/LogRecord"}
                  records: {type: array, items: {$ref: "#/components/schemas/LogRecord"}}
                  next_offset: {$ref: "#/components/schemas/NextOffset"}
                  end_offset: {$ref: "#/components/schemas/EndOffset"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Denied"}
        "404": {$ref: "#/components/responses/NotFound"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "429": {$ref: "#/components/responses/OverQuota"}
        "500": {$ref: "#/components/responses/DiskFailed"}
        "503": {$ref: "#/components/responses/Unavailable"}

  /offsets:
    get:
      operationId: findLogOffset
      tags: [log]
      summary: Find the offset of a time in the topic `log`
      parameters:
        - name: time
          in: query
          description: "`earliest`, `latest`, RFC 3339, or microseconds since 1970."
          schema:
            default: latest
            anyOf:
              - enum: [earliest, latest]
              - {type: string, format: date-time}
              - {type: integer, format: int64}
      responses:
        "200":
          description: Everything that was appended since that time is at `offset` or after it.
          content:
            application/json:
              schema:
                type: object
                required: [offset, start_offset, end_offset]
                additionalProperties: false
                properties:
                  offset: {$ref: "#/components/schemas/Offset"}
                  start_offset: {$ref: "#/components/schemas/StartOffset"}
                  end_offset: {$ref: "#/components/schemas/EndOffset"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Denied"}
        "500": {$ref: "#/components/responses/DiskFailed"}
        "503": {$ref: "#/components/responses/Unavailable"}

  /openapi.yaml:
    get:
      operationId: describeAPI
      tags: [description]
      summary: Get this file
      responses:
        "200":
          description: The file. It needs no right.
          content:
            application/yaml: {}

components:
  securitySchemes:
    certificate: {type: mutualTLS, description: On a server with TLS.}
    token: {type: http, scheme: bearer, bearerFormat: JWT, description: On a server with TLS and --token-issuer.}

  parameters:
    topic:
      name: topic
      in: path
      required: true
      schema: {$ref: "#/components/schemas/TopicName"}
      example: orders
    queue:
      name: queue
      in: path
      required: true
      description: At most 255 bytes, without control characters.
      schema: {type: string, minLength: 1, maxLength: 255}
      example: shipping
    partitionToAppendTo:
      name: partition
      in: query
      description: The partition of all records, unless the body names one. By default, each record's key chooses.
      schema: {$ref: "#/components/schemas/UInt32"}
    partitionToRead:
      name: partition
      in: query
      schema: {$ref: "#/components/schemas/UInt32", default: 0}
    offset:
      name: offset
      in: query
      description: Of the first record.
      schema: {$ref: "#/components/schemas/Offset", default: 0}
    maxRecords:
      name: max_records
      in: query
      description: 0 is no limit. The server returns at most 16,384.
      schema: {$ref: "#/components/schemas/UInt32", default: 0}
    maxBytes:
      name: max_bytes
      in: query
      description: Of keys, values and headers. 0 is no limit. The server returns at most 1 MiB, but always the first record.
      schema: {$ref: "#/components/schemas/UInt32", default: 0}
    waitMilliseconds:
      name: wait_milliseconds
      in: query
      description: At the end of the partition, wait this long for a record instead of answering 404. The server waits at most 30 s.
      schema: {$ref: "#/components/schemas/UInt32", default: 0}

  responses:
    Places:
      description: The records are durable.
      content:
        application/json:
          schema:
            type: object
            required: [places]
            additionalProperties: false
            properties:
              places:
                description: One for each partition that received records.
                type: array
                items:
                  type: object
                  required: [partition, offset]
                  additionalProperties: false
                  properties:
                    partition: {$ref: "#/components/schemas/UInt32"}
                    offset: {$ref: "#/components/schemas/Offset", description: Of the first record.}
                    count: {$ref: "#/components/schemas/UInt32", description: Only in the answer to `records`.}
    BadRequest:
      description: The request cannot be parsed, or the topic does not take such records.
      content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}
    Unauthenticated:
      description: The certificate names nobody, or is revoked; or the token is missing or refused.
      content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}
    Denied:
      description: No access rule allows the request, or it comes from a web page that may not make changes.
      content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}
    NotFound:
      description: There is no such topic, partition, offset or queue.
      content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}
    TooLarge:
      description: The body, a record or the batch is too large.
      content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}
    NotLeader:
      description: The request has not reached a leader, and can be repeated. `leader` names one, if it is known.
      content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}
    OverQuota:
      description: The user or the topic is over its quota, or the caller has its share of connections, or a limit of queues is reached.
      content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}
    DiskFailed:
      description: The disk refused the write, or the log cannot be read.
      content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}
    QueueConflict:
      description: >-
        The name belongs to a consumer group; or the queue has workers, has no topic, or allows no renewals; or a partition does
        not end where `append` expects.
      content:
        application/json:
          schema:
            oneOf:
              - $ref: "#/components/schemas/Error"
              - $ref: "#/components/schemas/UnexpectedEnds"
    LockEnded:
      description: The lock of the one `receipt` has ended, or any lock of a request with `append`. Nothing was written.
      content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}
    Unavailable:
      description: Overloaded, shutting down, or without a leader. After a `POST`, the records may have been appended.
      content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}
    DiskFull:
      description: The disk is full.
      content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}

  schemas:
    UInt32: {type: integer, minimum: 0, maximum: 4294967295}
    Offset: {type: integer, minimum: 0, maximum: 18446744073709551615}
    StartOffset: {$ref: "#/components/schemas/Offset", description: Of the oldest record.}
    EndOffset: {$ref: "#/components/schemas/Offset", description: After the newest record that can be read.}
    NextOffset:
      $ref: "#/components/schemas/Offset"
      description: Where to continue. Transactions and compaction leave offsets without a record.
    Timestamp:
      description: Milliseconds since 1970. By default, the time of the request.
      type: integer
      format: int64
    TopicName: {type: string, pattern: "^[a-zA-Z0-9._-]{1,249}$", not: {enum: [".", ".."]}}
    Base64:
      type: string
      contentEncoding: base64
      pattern: "^([A-Za-z0-9+/]{4})*([A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=)?$"
    Error:
      type: object
      required: [error]
      additionalProperties: false
      properties:
        error: {type: string, description: "What was wrong, for people."}
        leader:
          type: object
          required: [id]
          additionalProperties: false
          properties:
            id: {type: string}
            rpc_addr: {type: string, description: Its gRPC address.}

    Topics:
      type: object
      required: [topics]
      additionalProperties: false
      properties:
        topics:
          type: array
          items:
            type: object
            required: [name, partitions]
            additionalProperties: false
            properties:
              name: {$ref: "#/components/schemas/TopicName"}
              partitions:
                type: array
                items:
                  type: object
                  required: [partition, start_offset, end_offset]
                  additionalProperties: false
                  properties:
                    partition: {$ref: "#/components/schemas/UInt32"}
                    start_offset: {$ref: "#/components/schemas/StartOffset"}
                    end_offset: {$ref: "#/components/schemas/EndOffset"}

    # Records with values in JSON.
    AppendRequest:
      type: object
      additionalProperties: false
      properties:
        record: {$ref: "#/components/schemas/Record"}
        records: {type: array, minItems: 1, items: {$ref: "#/components/schemas/Record"}}
        partition: {$ref: "#/components/schemas/UInt32"}
      oneOf:
        - required: [record]
        - required: [records]
    ConditionalAppendRequest:
      type: object
      required: [partitions]
      additionalProperties: false
      properties:
        partitions: {$ref: "#/components/schemas/PartitionsToAppend"}
    PartitionsToAppend:
      description: Each partition at most once, and at most 128 with an `expected_end_offset`.
      type: array
      maxItems: 10000
      contains: {required: [records], properties: {records: {minItems: 1}}}
      items:
        type: object
        required: [topic, partition]
        additionalProperties: false
        properties:
          topic: {$ref: "#/components/schemas/TopicName", not: {const: log}}
          partition: {$ref: "#/components/schemas/UInt32"}
          expected_end_offset:
            $ref: "#/components/schemas/Offset"
            description: The offset that the partition's next record must get. By default, any.
          records: {type: array, items: {$ref: "#/components/schemas/Record"}}
        anyOf:
          - required: [expected_end_offset]
          - {required: [records], properties: {records: {minItems: 1}}}
    Appended:
      type: object
      required: [partitions]
      additionalProperties: false
      properties:
        partitions:
          description: One for each of the request, in its order.
          type: array
          items:
            type: object
            required: [topic, partition, end_offset]
            additionalProperties: false
            properties:
              topic: {$ref: "#/components/schemas/TopicName"}
              partition: {$ref: "#/components/schemas/UInt32"}
              offset: {$ref: "#/components/schemas/Offset", description: "Of the first record, if there was one."}
              end_offset: {$ref: "#/components/schemas/Offset", description: After the append.}
    UnexpectedEnds:
      type: object
      required: [error, partitions]
      additionalProperties: false
      properties:
        error: {type: string}
        partitions:
          description: One for each `expected_end_offset` of the request, in its order.
          type: array
          items:
            type: object
            required: [topic, partition, expected_end_offset, end_offset]
            additionalProperties: false
            properties:
              topic: {$ref: "#/components/schemas/TopicName"}
              partition: {$ref: "#/components/schemas/UInt32"}
              expected_end_offset: {$ref: "#/components/schemas/Offset"}
              end_offset: {$ref: "#/components/schemas/Offset", description: The actual end.}
    Record:
      description: Answers use `value` for JSON, `value_text` for other UTF-8, and `value_base64` for the rest.
      type: object
      additionalProperties: false
      properties:
        offset: {$ref: "#/components/schemas/Offset", description: Ignored in a request.}
        timestamp: {$ref: "#/components/schemas/Timestamp"}
        key: {type: [string, "null"], description: As text.}
        key_base64: {$ref: "#/components/schemas/Base64"}
        headers: {type: array, items: {$ref: "#/components/schemas/Header"}}
        value:
          description: Any JSON of up to 60 levels. `null` is no value, which deletes the key from a compacted topic.
        value_text: {type: string}
        value_base64: {$ref: "#/components/schemas/Base64"}
      not: {required: [key, key_base64]}
      oneOf:
        - required: [value]
        - required: [value_text]
        - required: [value_base64]
    Header:
      type: object
      required: [name]
      additionalProperties: false
      properties:
        name: {type: string}
        value: {type: [string, "null"], description: As text.}
        value_base64: {$ref: "#/components/schemas/Base64"}
      not: {required: [value, value_base64]}
    Page:
      type: object
      required: [records, next_offset, end_offset]
      additionalProperties: false
      properties:
        records: {type: array, items: {$ref: "#/components/schemas/Record", required: [offset, timestamp]}}
        next_offset: {$ref: "#/components/schemas/NextOffset"}
        end_offset: {$ref: "#/components/schemas/EndOffset"}

    # Queues.
    QueueRequest:
      type: object
      required: [topics]
      additionalProperties: false
      properties:
        topics: {type: array, minItems: 1, maxItems: 10000, items: {$ref: "#/components/schemas/TopicName"}}
        settings:
          description: By name. `null` returns a setting to its default.
          type: object
          additionalProperties: {type: [string, number, boolean, "null"]}
    Queue:
      description: It leaves out the topics and settings that the caller may not see.
      type: object
      required: [name, topics, members, counts]
      additionalProperties: false
      properties:
        name: {type: string}
        topics: {type: array, items: {$ref: "#/components/schemas/TopicName"}}
        members: {type: integer, description: Kafka's share consumers. Workers over HTTP and gRPC are no members.}
        settings: {type: object, additionalProperties: {type: string}, description: Those that are set.}
        counts: {$ref: "#/components/schemas/QueueCounts"}
        oldest_age_milliseconds: {$ref: "#/components/schemas/OldestAge"}
        problem: {$ref: "#/components/schemas/QueueProblem"}
        partitions:
          type: array
          items:
            type: object
            required: [topic, partition, start_offset, end_offset, counts]
            additionalProperties: false
            properties:
              topic: {$ref: "#/components/schemas/TopicName"}
              partition: {$ref: "#/components/schemas/UInt32"}
              start_offset: {$ref: "#/components/schemas/Offset", description: Of the first unfinished record.}
              end_offset: {$ref: "#/components/schemas/Offset"}
              counts: {$ref: "#/components/schemas/QueueCounts"}
              oldest_age_milliseconds: {$ref: "#/components/schemas/OldestAge"}
              problem: {$ref: "#/components/schemas/QueueProblem"}
    OldestAge: {type: integer, description: An estimate for the oldest unfinished record. It is missing until the leader knows it.}
    QueueProblem: {type: string, description: "Why records are not delivered or dead letters are not written, with the remedy."}
    QueueCounts:
      type: object
      required: [unfinished, waiting, locked, in_backoff, retired, accepted, dead_letters, dropped, expired]
      additionalProperties: false
      properties:
        unfinished: {type: integer, description: The sum of the next four.}
        waiting: {type: integer, description: "For a worker, for the queue's delay, or for an earlier record of their key."}
        locked: {type: integer}
        in_backoff: {type: integer, description: They wait for a retry.}
        retired: {type: integer, description: Their dead letters are not written yet.}
        accepted: {type: integer}
        dead_letters: {type: integer}
        dropped: {type: integer, description: They were retired while the queue had no dead-letter topic.}
        expired: {type: integer, description: "Retention, or a deletion of records, came first."}
    Receipt: {type: string, description: Names one delivery of a record. Treat it as opaque.}
    Deliveries:
      type: object
      required: [records, lock_milliseconds]
      additionalProperties: false
      properties:
        lock_milliseconds: {$ref: "#/components/schemas/UInt32"}
        records:
          type: array
          items:
            description: A `Record` with its receipt and its origin.
            type: object
            required: [receipt, delivery_count, topic, partition, offset, timestamp]
            additionalProperties: false
            properties:
              receipt: {$ref: "#/components/schemas/Receipt"}
              delivery_count: {type: integer, minimum: 1}
              topic: {$ref: "#/components/schemas/TopicName"}
              partition: {$ref: "#/components/schemas/UInt32"}
              offset: {$ref: "#/components/schemas/Offset"}
              timestamp: {$ref: "#/components/schemas/Timestamp"}
              key: {type: string}
              key_base64: {$ref: "#/components/schemas/Base64"}
              headers: {type: array, items: {$ref: "#/components/schemas/Header"}}
              value: {}
              value_text: {type: string}
              value_base64: {$ref: "#/components/schemas/Base64"}
    Action: {enum: [accept, release, reject, renew, postpone], default: accept}
    ReleaseDelay:
      description: Only with `release` or `postpone`. The time until the next delivery; by default, the queue's backoff.
      type: integer
      minimum: 0
      maximum: 1209600000
    AcknowledgeRequest:
      oneOf:
        - type: object
          required: [receipt]
          additionalProperties: false
          properties:
            receipt: {$ref: "#/components/schemas/Receipt"}
            action: {$ref: "#/components/schemas/Action"}
            delay_milliseconds: {$ref: "#/components/schemas/ReleaseDelay"}
            reason: {type: string, description: A dead letter gets its first 512 bytes. It needs `action`.}
            append: {$ref: "#/components/schemas/PartitionsToAppend"}
        - type: object
          required: [acknowledgements]
          additionalProperties: false
          properties:
            acknowledgements:
              description: Each receipt at most once.
              type: array
              minItems: 1
              maxItems: 1000
              items:
                type: object
                required: [receipt]
                additionalProperties: false
                properties:
                  receipt: {$ref: "#/components/schemas/Receipt"}
                  action: {$ref: "#/components/schemas/Action"}
                  delay_milliseconds: {$ref: "#/components/schemas/ReleaseDelay"}
                  reason: {type: string, description: A dead letter gets its first 512 bytes. It needs `action`.}
            append: {$ref: "#/components/schemas/PartitionsToAppend"}
    Acknowledged:
      type: object
      required: [ended_receipts, lock_milliseconds]
      additionalProperties: false
      properties:
        ended_receipts:
          description: Their locks had ended, so their acknowledgements had no effect.
          type: array
          items: {$ref: "#/components/schemas/Receipt"}
        lock_milliseconds: {$ref: "#/components/schemas/UInt32", description: The time for which renewed records are locked.}

    # Server-sent events.
    EventID:
      description: The position in all partitions of a stream. Treat it as opaque.
      type: string
      pattern: "^[0-9a-f]{1,8}(-[0-9a-f]{1,8})?/[0-9]{1,10}:[0-9]{1,20}(,[0-9]{1,10}:[0-9]{1,20})*$"
    Event:
      description: The fields of one event.
      type: object
      properties:
        event: {enum: [message, position, end]}
        id: {$ref: "#/components/schemas/EventID"}
        retry: {type: integer}
        data:
          type: string
          contentMediaType: application/json
          contentSchema:
            oneOf:
              - $ref: "#/components/schemas/RecordEvent"
              - $ref: "#/components/schemas/PositionEvent"
              - $ref: "#/components/schemas/EndEvent"
    RecordEvent:
      description: A `Record` with its partition.
      type: object
      required: [partition, offset, timestamp]
      additionalProperties: false
      properties:
        partition: {$ref: "#/components/schemas/UInt32"}
        offset: {$ref: "#/components/schemas/Offset"}
        timestamp: {$ref: "#/components/schemas/Timestamp"}
        key: {type: string}
        key_base64: {$ref: "#/components/schemas/Base64"}
        headers: {type: array, items: {$ref: "#/components/schemas/Header"}}
        value: {}
        value_text: {type: string}
        value_base64: {$ref: "#/components/schemas/Base64"}
    PositionEvent:
      description: The first event, and one whenever the position changes without a record.
      type: object
      required: [partitions]
      additionalProperties: false
      properties:
        partitions:
          type: array
          items:
            type: object
            required: [partition, next_offset]
            additionalProperties: false
            properties:
              partition: {$ref: "#/components/schemas/UInt32"}
              next_offset: {$ref: "#/components/schemas/NextOffset"}
    EndEvent:
      description: The last event.
      type: object
      required: [status]
      additionalProperties: false
      properties:
        status: {type: integer, description: "200 if the stream has caught up, or else as for a request that is refused."}
        error: {type: string}

    # Records with encoded bytes. In requests, null is the same as a missing member, but a tombstone needs `value: null`.
    Bytes:
      description: >-
        Base64, or text on a server with `--http-values text`. Such a server returns bytes that are not UTF-8 under the same
        name with `_base64` added. Requests may use either name, but not both.
      type: [string, "null"]
    OptionalBase64: {anyOf: [{$ref: "#/components/schemas/Base64"}, {type: "null"}]}
    TwoKeys: {required: [key, key_base64], properties: {key: {type: string}, key_base64: {type: string}}}
    TwoValues: {required: [value, value_base64], properties: {value: {type: string}, value_base64: {type: string}}}
    RecordOrRecords:
      oneOf:
        - {required: [record], properties: {record: {type: object}}}
        - {required: [records], properties: {records: {type: array}}}
    BytesRecord:
      type: object
      additionalProperties: false
      anyOf:
        - {required: [value]}
        - {required: [value_base64], properties: {value_base64: {type: string}}}
        - {required: [value_text], properties: {value_text: {type: string}}}
      properties:
        offset: {type: [integer, "null"], minimum: 0, maximum: 18446744073709551615, description: Ignored in a request.}
        timestamp: {type: [integer, "null"], format: int64, description: Milliseconds since 1970.}
        key: {$ref: "#/components/schemas/Bytes"}
        key_base64: {$ref: "#/components/schemas/OptionalBase64"}
        value: {$ref: "#/components/schemas/Bytes"}
        value_base64: {$ref: "#/components/schemas/OptionalBase64"}
        value_text: {type: [string, "null"], description: A request may have it in place of the other two.}
        headers:
          type: [array, "null"]
          items:
            type: object
            required: [name]
            additionalProperties: false
            properties:
              name: {type: string}
              value: {$ref: "#/components/schemas/Bytes"}
              value_base64: {$ref: "#/components/schemas/OptionalBase64"}
            not: {$ref: "#/components/schemas/TwoValues"}
      not: {anyOf: [{$ref: "#/components/schemas/TwoKeys"}, {$ref: "#/components/schemas/TwoValues"}]}
    AppendBytesRequest:
      description: Either `record` or `records`.
      type: object
      additionalProperties: false
      properties:
        record: {anyOf: [{$ref: "#/components/schemas/BytesRecord"}, {type: "null"}]}
        records: {type: [array, "null"], minItems: 1, items: {$ref: "#/components/schemas/BytesRecord"}}
        partition: {anyOf: [{$ref: "#/components/schemas/UInt32"}, {type: "null"}]}
      allOf: [{$ref: "#/components/schemas/RecordOrRecords"}]
    BytesPage:
      type: object
      required: [records, next_offset, end_offset]
      additionalProperties: false
      properties:
        records: {type: array, items: {$ref: "#/components/schemas/BytesRecord", required: [offset, timestamp]}}
        next_offset: {$ref: "#/components/schemas/NextOffset"}
        end_offset: {$ref: "#/components/schemas/EndOffset"}
    LogValue:
      type: object
      additionalProperties: false
      properties:
        offset: {description: Ignored in a request.}
        value: {$ref: "#/components/schemas/Bytes"}
        value_base64: {$ref: "#/components/schemas/OptionalBase64"}
      oneOf:
        - {required: [value], properties: {value: {type: string}}}
        - {required: [value_base64], properties: {value_base64: {type: string}}}
    LogRecord:
      $ref: "#/components/schemas/LogValue"
      required: [offset]
      properties:
        offset: {$ref: "#/components/schemas/Offset"}
    AppendToLogRequest:
      description: Either `record` or `records`.
      type: object
      additionalProperties: false
      properties:
        record: {anyOf: [{$ref: "#/components/schemas/LogValue"}, {type: "null"}]}
        records: {type: [array, "null"], minItems: 1, items: {$ref: "#/components/schemas/LogValue"}}
      allOf: [{$ref: "#/components/schemas/RecordOrRecords"}]
