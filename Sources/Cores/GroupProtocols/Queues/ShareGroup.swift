package import KafkaProtocol
import LogFormat
package import NIOCore
import ReplicatedState

/// The members of a share group. One node leads all partitions, so every member gets every partition of its topics, and no member's
/// assignment depends on another's. A new leader therefore needs nothing from the old one: members join again.
package struct ShareGroup: Sendable {
  package typealias Request = ShareGroupHeartbeatRequest

  /// Kafka's limit, which is the length of a UUID.
  private static let maximumMemberIDLength = 36
  /// Each heartbeat looks up all topics of its member, on the event loop.
  static let maximumTopics = 1000
  /// The bytes of a member and of each of its topics, beside their texts.
  private static let (memberBytes, topicBytes) = (512, 96)

  private struct AssignedTopic: Equatable {
    var name: String
    var id: KafkaID
    var partitionCount: Int

    var partitions: [Number<Int32>] { (0..<Int32(partitionCount)).map { Number($0) } }
  }

  private struct Member {
    /// The group's epoch when this member's topics or partitions last changed.
    var epoch = Request.joinEpoch
    /// The epoch that it sent before that change. It sends that one again if the answer was lost.
    var previousEpoch = Request.joinEpoch
    var rack: String?
    var client = ""
    var host = ""
    var topics: [String] = []
    var assignment: [AssignedTopic] = []
    var deadline = NIODeadline.distantPast

    /// Partitions count as they are sent, so the limit also bounds a description of the group.
    var byteCount: Int {
      let texts = client.utf8.count + (rack?.utf8.count ?? 0)
      let subscription = topics.reduce(0) { $0 + topicBytes + $1.utf8.count }
      let partitions = assignment.reduce(0) { $0 + $1.partitionCount }
      return memberBytes + texts + subscription + partitions * MemoryLayout<Int32>.size
    }
  }

  private var members: [ExactText: Member] = [:]
  private var epoch: Int32 = 1
  package private(set) var byteCount = 0

  package init() {}

  package var count: Int { members.count }
  package var isEmpty: Bool { members.isEmpty }
  var state: String { isEmpty ? "Empty" : "Stable" }

  /// Returns the answer to a request that is wrong in any group.
  package static func refusal(of request: Request) -> Request.Response? {
    let reason: String
    if request.group.allSatisfy(\.isWhitespace) {
      reason = "the group's name is empty: set group.id"
    } else if request.member.isEmpty || request.member.utf16.count > maximumMemberIDLength {
      reason = "a member's ID has 1 to \(maximumMemberIDLength) characters"
    } else if request.rack?.allSatisfy(\.isWhitespace) == true {
      reason = "the rack is empty: name one, or leave it out"
    } else if request.epoch < Request.leaveEpoch {
      reason = "the epoch is \(request.epoch), but the lowest is \(Request.leaveEpoch)"
    } else if request.epoch == Request.joinEpoch, request.topics?.isEmpty ?? true {
      reason = "a member must name its topics when it joins"
    } else if let count = request.topics?.count, count > maximumTopics {
      reason = "the member subscribes to \(count) topics, but the limit is \(maximumTopics): divide them among members"
    } else {
      return nil
    }
    return .init(.invalidRequest, reason)
  }

  /// After this answer, clients join again.
  package static let unknownMember = Request.Response(
    .unknownMemberID, "the group has no such member: its session has timed out, or the leader has changed")

  /// - Parameters:
  ///   - request: has passed ``refusal(of:)``.
  ///   - refusalToGrow: returns the reason why the group may not take that many more bytes.
  package mutating func heartbeat(
    _ request: Request, client: String, host: String, _ topics: GroupTopics, _ settings: GroupSettings,
    now: NIODeadline, refusalToGrow: (Int) -> String?
  ) -> Request.Response {
    let (id, isJoin) = (ExactText(request.member), request.epoch == Request.joinEpoch)
    let known = members[id]
    guard var member = known ?? (isJoin ? Member() : nil) else { return Self.unknownMember }
    var response = Request.Response.with { ($0.member, $0.epoch) = (request.member, request.epoch) }
    if request.epoch == Request.leaveEpoch {
      remove(id)
      return response
    }
    guard isJoin || request.epoch == member.epoch || request.epoch == member.previousEpoch else {
      return .init(.fencedMemberEpoch, "the member has epoch \(member.epoch), and not \(request.epoch): join again")
    }
    (member.client, member.host, member.rack) = (client, host, request.rack ?? member.rack)
    if let names = request.topics { member.topics = Set(names.map(\.value)).sorted() }
    member.assignment = member.topics.compactMap { name in
      topics.shape(of: name).map { AssignedTopic(name: name, id: KafkaID($0.id), partitionCount: $0.partitions) }
    }
    let growth = member.byteCount - (known?.byteCount ?? 0)
    if growth > 0, let reason = refusalToGrow(growth) {
      // A member that is in the group keeps its partitions, and tries again.
      return .init(known == nil ? .groupMaxSizeReached : .coordinatorNotAvailable, reason)
    }
    if member.topics != known?.topics || member.assignment != known?.assignment {
      advanceEpoch()
      (member.previousEpoch, member.epoch) = (request.epoch, epoch)
    }
    member.deadline = now + .milliseconds(Int64(settings[.shareSessionTimeout]) ?? 0)
    members[id] = member
    byteCount += growth
    (response.epoch, response.intervalMilliseconds) = (member.epoch, Int32(settings[.shareHeartbeatInterval]) ?? 0)
    if request.topics != nil || request.epoch != member.epoch {
      response.assignment = member.assignment.map { topic in
        .with { ($0.id, $0.partitions) = (topic.id, topic.partitions) }
      }
    }
    return response
  }

  /// Removes the members whose sessions have timed out. Their locks have timeouts of their own.
  package mutating func expire(at now: NIODeadline) {
    for id in members.compactMap({ $0.value.deadline <= now ? $0.key : nil }) { remove(id) }
  }

  private mutating func remove(_ id: ExactText) {
    byteCount -= members.removeValue(forKey: id)?.byteCount ?? 0
    // A dictionary does not shrink, and nobody is charged for its empty slots.
    if members.count * 4 < members.capacity { members = Dictionary(uniqueKeysWithValues: members.map { ($0, $1) }) }
    advanceEpoch()
  }

  private mutating func advanceEpoch() { epoch = epoch == .max ? 1 : epoch + 1 }

  package func description(named name: String) -> ShareGroupDescribeRequest.Group {
    var group = ShareGroupDescribeRequest.Group()
    // Kafka has only this assignor.
    (group.name, group.state, group.assignor) = (name, state, "simple")
    (group.epoch, group.targetEpoch) = (epoch, epoch)
    group.members = members.sorted { $0.key < $1.key }.map { id, member in
      var shown = ShareGroupDescribeRequest.Member()
      (shown.id, shown.rack, shown.epoch) = (id.text, member.rack, member.epoch)
      (shown.client, shown.host, shown.topics) = (member.client, member.host, member.topics.map { Text($0) })
      shown.assignment.topics = member.assignment.map { topic in
        .with { ($0.id, $0.name, $0.partitions) = (topic.id, topic.name, topic.partitions) }
      }
      return shown
    }
    return group
  }
}
