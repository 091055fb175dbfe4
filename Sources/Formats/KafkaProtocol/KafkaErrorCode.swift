/// Kafka's error codes in responses. Depending on the code, a client looks for another server, retries or exits.
package enum KafkaErrorCode: Int16, Error, Sendable {
  case unknownServerError = -1
  case none = 0
  /// Clients forget their place, or go where their settings say.
  case offsetOutOfRange = 1
  case corruptMessage = 2
  case unknownTopicOrPartition = 3
  case leaderNotAvailable = 5
  case notLeaderOrFollower = 6
  case requestTimedOut = 7
  case brokerNotAvailable = 8
  case replicaNotAvailable = 9
  case messageTooLarge = 10
  case offsetMetadataTooLarge = 12
  case networkException = 13
  case coordinatorLoading = 14
  case coordinatorNotAvailable = 15
  case notCoordinator = 16
  case invalidTopic = 17
  case invalidRequiredAcks = 21
  case illegalGeneration = 22
  case inconsistentGroupProtocol = 23
  case invalidGroupID = 24
  case unknownMemberID = 25
  case invalidSessionTimeout = 26
  /// Join the group anew.
  case rebalanceInProgress = 27
  case invalidCommitOffsetSize = 28
  case topicAuthorizationFailed = 29
  case groupAuthorizationFailed = 30
  case invalidTimestamp = 32
  case clusterAuthorizationFailed = 31
  case unsupportedSaslMechanism = 33
  case illegalSaslState = 34
  case unsupportedVersion = 35
  case topicAlreadyExists = 36
  case invalidPartitions = 37
  case invalidReplicationFactor = 38
  case invalidReplicaAssignment = 39
  case invalidConfig = 40
  /// Ask the controller.
  case notController = 41
  case invalidRequest = 42
  case policyViolation = 44
  case outOfOrderSequence = 45
  case invalidProducerEpoch = 47
  case invalidTransactionState = 48
  case invalidProducerIDMapping = 49
  case invalidTransactionTimeout = 50
  case transactionalIDAuthorizationFailed = 53
  case securityDisabled = 54
  /// Another part of the request was refused.
  case operationNotAttempted = 55
  case storageError = 56
  case saslAuthenticationFailed = 58
  case groupNotEmpty = 68
  case groupNotFound = 69
  /// Send a Fetch that names all partitions.
  case fetchSessionNotFound = 70
  case invalidFetchSessionEpoch = 71
  case listenerNotFound = 72
  case fencedLeaderEpoch = 74
  case unknownLeaderEpoch = 75
  case unsupportedCompressionType = 76
  /// A new leader does not know its high watermark yet: ask again.
  case offsetNotAvailable = 78
  /// Join again with the ID that comes with it.
  case memberIDRequired = 79
  case groupMaxSizeReached = 81
  /// Another one has this member's instance ID now.
  case fencedInstanceID = 82
  case electionNotNeeded = 84
  case noReassignmentInProgress = 85
  case groupSubscribedToTopic = 86
  case invalidRecord = 87
  /// An open transaction is about to move the offset: ask again.
  case unstableOffsetCommit = 88
  case producerFenced = 90
  case resourceNotFound = 91
  case duplicateResource = 92
  case unacceptableCredential = 93
  case invalidUpdateVersion = 95
  case unknownTopicID = 100
  case inconsistentTopicID = 103
  case transactionalIDNotFound = 105
  /// A fetch session names its topics either by name or by ID.
  case fetchSessionTopicIDError = 106
  /// Give up all partitions, and join again.
  case fencedMemberEpoch = 110
  /// The member that has this instance ID has not left.
  case unreleasedInstanceID = 111
  case unsupportedAssignor = 112
  /// Try again with the epoch that the next heartbeat brings.
  case staleMemberEpoch = 113
  case mismatchedEndpointType = 114
  case unsupportedEndpointType = 115
  /// Abort the transaction; the producer can go on.
  case transactionAbortable = 120
  /// The member does not hold the lock of a record that it acknowledges.
  case invalidRecordState = 121
  /// After this error and the next, a share consumer opens a new session.
  case shareSessionNotFound = 122
  case invalidShareSessionEpoch = 123
  case invalidRegularExpression = 128
  case shareSessionLimitReached = 133
}

/// The result of one part of a request, with an optional error message.
package protocol ExplainedResult {
  var error: KafkaErrorCode { get set }
  var message: String? { get set }
}

extension KafkaErrorCode: Fields {
  package static var isScalar: Bool { true }

  package init() { self = .none }

  package var isAbsenceOrDenial: Bool {
    switch self {
    case .unknownTopicOrPartition, .unknownTopicID, .groupNotFound, .resourceNotFound, .transactionalIDNotFound,
      .topicAuthorizationFailed, .groupAuthorizationFailed, .clusterAuthorizationFailed,
      .transactionalIDAuthorizationFailed:
      true
    default: false
    }
  }

  package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
    if isAbsenceOrDenial { coder.noteAbsenceOrDenial() }
    var number = rawValue
    try coder.code(&number)
    // As Kafka's own clients do: a newer broker's error for one partition must not hide what it says of the others.
    self = KafkaErrorCode(rawValue: number) ?? .unknownServerError
  }
}
