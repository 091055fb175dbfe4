package import NIOCore

/// A client wants to be in a group, or in its next generation.
package struct JoinGroupRequest: KafkaRequest, Hashable {
  package static let api = KafkaAPI.joinGroup

  package var group = ""
  package var sessionTimeoutMilliseconds: Int32 = 0
  /// How long the others are waited for; -1: as long as the session lasts.
  package var rebalanceTimeoutMilliseconds: Int32 = -1
  /// Empty: it has none yet.
  package var member = ""
  /// The instance ID of a static member, which keeps its membership when it returns (KIP-345).
  package var instance: String?
  /// `consumer`, `connect`, or whatever its clients agree on.
  package var protocolType = ""
  /// The best first.
  package var protocols: [GroupProtocol] = []
  private var reason: String?

  package init() {}

  package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
    try coder.code(&group)
    try coder.code(&sessionTimeoutMilliseconds)
    if coder.version >= 1 { try coder.code(&rebalanceTimeoutMilliseconds) }
    try coder.code(&member)
    if coder.version >= 5 { try coder.code(&instance) }
    try coder.code(&protocolType)
    try coder.code(&protocols)
    if coder.version >= 8 { try coder.code(&reason) }
  }

  package struct Response: Fields, Hashable {
    package var throttleMilliseconds: Int32 = 0
    package var error = KafkaErrorCode.none
    package var generation: Int32 = -1
    package var protocolType: String?
    package var protocolName: String?
    package var leader = ""
    /// The leader is to keep the assignments that the group has (KIP-814).
    package var skipsAssignment = false
    package var member = ""
    /// For the leader alone, who assigns partitions to them.
    package var members: [Member] = []

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      if coder.version >= 2 { try coder.code(&throttleMilliseconds) }
      try error.code(with: &coder)
      try coder.code(&generation)
      if coder.version >= 7 {
        try coder.code(&protocolType)
        try coder.code(&protocolName)
      } else {
        var name = protocolName ?? ""
        try coder.code(&name)
        protocolName = name
      }
      try coder.code(&leader)
      if coder.version >= 9 { try coder.code(&skipsAssignment) }
      try coder.code(&member)
      try coder.code(&members)
    }
  }

  package struct Member: Fields, Hashable {
    package var id = ""
    package var instance: String?
    package var metadata = ByteBuffer()

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&id)
      if coder.version >= 5 { try coder.code(&instance) }
      try coder.code(&metadata)
    }
  }
}

/// A way of assigning partitions that a member knows, with what it says to the one who does it.
package struct GroupProtocol: Fields, Hashable {
  package var name = ""
  package var metadata = ByteBuffer()

  package init() {}

  package init(_ name: String, metadata: ByteBuffer = ByteBuffer()) {
    self.name = name
    self.metadata = metadata
  }

  package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
    try coder.code(&name)
    try coder.code(&metadata)
  }
}

/// A member asks for its assignment; the leader brings those of all.
package struct SyncGroupRequest: KafkaRequest, Hashable {
  package static let api = KafkaAPI.syncGroup

  package var group = ""
  package var generation: Int32 = 0
  package var member = ""
  package var instance: String?
  /// The protocol type and name that the member believes the group agreed on; nil before version 5.
  package var protocolType: String?
  package var protocolName: String?
  package var assignments: [Assignment] = []

  package init() {}

  package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
    try coder.code(&group)
    try coder.code(&generation)
    try coder.code(&member)
    if coder.version >= 3 { try coder.code(&instance) }
    if coder.version >= 5 {
      try coder.code(&protocolType)
      try coder.code(&protocolName)
    }
    try coder.code(&assignments)
  }

  package struct Assignment: Fields, Hashable {
    package var member = ""
    package var bytes = ByteBuffer()

    package init() {}

    package init(_ member: String, _ bytes: ByteBuffer) { (self.member, self.bytes) = (member, bytes) }

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&member)
      try coder.code(&bytes)
    }
  }

  package struct Response: Fields, Hashable {
    package var throttleMilliseconds: Int32 = 0
    package var error = KafkaErrorCode.none
    package var protocolType: String?
    package var protocolName: String?
    package var assignment = ByteBuffer()

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      if coder.version >= 1 { try coder.code(&throttleMilliseconds) }
      try error.code(with: &coder)
      if coder.version >= 5 {
        try coder.code(&protocolType)
        try coder.code(&protocolName)
      }
      try coder.code(&assignment)
    }
  }
}

/// A member is still there.
package struct HeartbeatRequest: KafkaRequest, Hashable {
  package static let api = KafkaAPI.heartbeat

  package var group = ""
  package var generation: Int32 = 0
  package var member = ""
  package var instance: String?

  package init() {}

  package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
    try coder.code(&group)
    try coder.code(&generation)
    try coder.code(&member)
    if coder.version >= 3 { try coder.code(&instance) }
  }

  package struct Response: Fields, Hashable {
    package var throttleMilliseconds: Int32 = 0
    package var error = KafkaErrorCode.none

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      if coder.version >= 1 { try coder.code(&throttleMilliseconds) }
      try error.code(with: &coder)
    }
  }
}

/// Members leave.
package struct LeaveGroupRequest: KafkaRequest, Hashable {
  package static let api = KafkaAPI.leaveGroup

  package var group = ""
  /// One before version 3.
  package var members: [Member] = []

  package init() {}

  package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
    try coder.code(&group)
    if coder.version >= 3 { return try coder.code(&members) }
    var member = members.first ?? Member()
    try coder.code(&member.id)
    members = [member]
  }

  package struct Member: Fields, Hashable {
    package var id = ""
    package var instance: String?
    private var reason: String?

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&id)
      try coder.code(&instance)
      if coder.version >= 5 { try coder.code(&reason) }
    }
  }

  package struct Response: Fields, Hashable {
    package var throttleMilliseconds: Int32 = 0
    package var error = KafkaErrorCode.none
    package var members: [MemberResult] = []

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      if coder.version >= 1 { try coder.code(&throttleMilliseconds) }
      try error.code(with: &coder)
      if coder.version >= 3 { try coder.code(&members) }
    }
  }

  package struct MemberResult: Fields, Hashable {
    package var id = ""
    package var instance: String?
    package var error = KafkaErrorCode.none

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&id)
      try coder.code(&instance)
      try error.code(with: &coder)
    }
  }
}

/// Asks which groups there are.
package struct ListGroupsRequest: KafkaRequest, Hashable {
  package static let api = KafkaAPI.listGroups

  /// Empty: all.
  package var states: [Text] = []
  package var types: [Text] = []

  package init() {}

  package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
    if coder.version >= 4 { try coder.code(&states) }
    if coder.version >= 5 { try coder.code(&types) }
  }

  package struct Response: Fields, Hashable {
    package var throttleMilliseconds: Int32 = 0
    package var error = KafkaErrorCode.none
    package var groups: [Group] = []

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      if coder.version >= 1 { try coder.code(&throttleMilliseconds) }
      try error.code(with: &coder)
      try coder.code(&groups)
    }
  }

  package struct Group: Fields, Hashable {
    package var name = ""
    package var protocolType = ""
    package var state = ""
    package var type = "classic"

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&name)
      try coder.code(&protocolType)
      if coder.version >= 4 { try coder.code(&state) }
      if coder.version >= 5 { try coder.code(&type) }
    }
  }
}

/// Asks for the members of groups.
package struct DescribeGroupsRequest: KafkaRequest, Hashable {
  package static let api = KafkaAPI.describeGroups
  /// Earlier ones describe a missing group as dead.
  package static let firstVersionWithNotFound: Int16 = 6

  package var groups: [Text] = []
  package var includesOperations = false

  package init() {}

  package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
    try coder.code(&groups)
    if coder.version >= 3 { try coder.code(&includesOperations) }
  }

  package struct Response: Fields, Hashable {
    package var throttleMilliseconds: Int32 = 0
    package var groups: [Group] = []

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      if coder.version >= 1 { try coder.code(&throttleMilliseconds) }
      try coder.code(&groups)
    }
  }

  package struct Group: Fields, Hashable {
    package var error = KafkaErrorCode.none
    package var message: String?
    package var name = ""
    package var state = ""
    package var protocolType = ""
    package var protocolName = ""
    package var members: [Member] = []
    package var operations = AuthorizedOperations.omitted

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try error.code(with: &coder)
      if coder.version >= DescribeGroupsRequest.firstVersionWithNotFound { try coder.code(&message) }
      try coder.code(&name)
      try coder.code(&state)
      try coder.code(&protocolType)
      try coder.code(&protocolName)
      try coder.code(&members)
      if coder.version >= 3 { try coder.code(&operations.rawValue) }
    }
  }

  package struct Member: Fields, Hashable {
    package var id = ""
    package var instance: String?
    package var client = ""
    package var host = ""
    package var metadata = ByteBuffer()
    package var assignment = ByteBuffer()

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&id)
      if coder.version >= 4 { try coder.code(&instance) }
      try coder.code(&client)
      try coder.code(&host)
      try coder.code(&metadata)
      try coder.code(&assignment)
    }
  }
}

/// Deletes groups that have no members.
package struct DeleteGroupsRequest: KafkaRequest, Hashable {
  package static let api = KafkaAPI.deleteGroups

  package var groups: [Text] = []

  package init() {}

  package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) { try coder.code(&groups) }

  package struct Response: Fields, Hashable {
    package var throttleMilliseconds: Int32 = 0
    package var results: [Result] = []

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&throttleMilliseconds)
      try coder.code(&results)
    }
  }

  package struct Result: Fields, Hashable {
    package var group = ""
    package var error = KafkaErrorCode.none

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&group)
      try error.code(with: &coder)
    }
  }
}
