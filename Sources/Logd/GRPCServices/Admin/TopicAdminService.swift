import Authorization
import CommitLog
import Logging
import NIOCore
import ProgLogAPI
import RPCServer
import SwiftProtobuf

/// `proglog.admin.v1.Topics`, served on the event loop that owns the log.
struct TopicAdminService: Sendable {
  static let name = "proglog.admin.v1.Topics"

  let topics: any TopicLog
  let access: TopicAccess
  var limiter: UsageLimiter?
  /// Then other members may create topics, for clients whose rights they have checked.
  var createsOnFirstUse = false
  /// The partitions that a missing topic gets when a gRPC client produces to it; nil: that is an error.
  var partitionsOnProduce: Int?
  let addresses: ClientAddresses
  let logger: Logger

  var methods: [RPCMethod] {
    [
      unary("ListTopics", list), unary("CreateTopic", create), unary("AlterTopic", alter), unary("DeleteTopic", delete),
    ]
  }

  private func unary<Request: SwiftProtobuf.Message>(
    _ method: String, _ answer: @escaping @Sendable (Request, RPCCall) throws(RPCStatus) -> Void
  ) -> RPCMethod {
    .unary("/\(Self.name)/\(method)", decoding: answer)
  }

  // MARK: Reading

  @Sendable private func list(_ request: Proglog_Admin_V1_ListTopicsRequest, _ call: RPCCall) {
    // A topic that was created a moment ago is to be there.
    topics.confirmEnd { result in
      guard !call.isEnded else { return }
      do throws(RPCStatus) {
        if case .failure(let error) = result { throw RPCStatus(error) }
        call.respond(with: try listed(request.names, for: call))
      } catch {
        call.finish(error)
      }
    }
  }

  private func listed(_ names: [String], for call: RPCCall) throws(RPCStatus) -> Proglog_Admin_V1_ListTopicsResponse {
    let table = try table()
    var response = Proglog_Admin_V1_ListTopicsResponse()
    guard names.isEmpty else {
      for name in names {
        if !access.shows(name, to: call),
          let refusal = access.refusal(of: .consume, on: name, to: call)
        {
          throw refusal
        }
        response.topics.append(Proglog_Admin_V1_Topic(try topic(named: name, in: table, for: call), in: topics))
      }
      return response
    }
    response.topics = table.topicsByName.filter { access.shows($0.name.rawValue, to: call) }
      .map { Proglog_Admin_V1_Topic($0, in: topics) }
    return response
  }

  private func table() throws(RPCStatus) -> TopicTable {
    guard let table = topics.topics else { throw RPCStatus(EndUnconfirmed.noLeader) }
    return table
  }

  private func topic(named name: String, in table: TopicTable, for call: RPCCall) throws(RPCStatus) -> Topic {
    let parsed = try TopicName(field: name)
    do throws(TopicRefusal) { return try table.existingTopic(named: parsed) } catch let refusal {
      let error = refusal.shown(to: (call.peer.identity as? Principal)?.identity, by: access.control)
      guard topics.clusterVersion >= .topics else {
        var status = RPCStatus(error)
        status.message += "; \(TopicLookupError.unsupported(topics.clusterVersion))"
        throw status
      }
      // A producer chooses partitions before it sends, so it must know how many there will be.
      throw RPCStatus(error, metadata: partitionsOnProduce.map { ["partitions_on_produce": "\($0)"] } ?? [:])
    }
  }

  // MARK: Changing

  @Sendable private func create(_ request: Proglog_Admin_V1_CreateTopicRequest, _ call: RPCCall) throws(RPCStatus) {
    let name = try TopicName(field: request.name)
    let isOfMember = (call.peer.identity as? Principal)?.identity.profile == .node
    if !(createsOnFirstUse && isOfMember) { try authorize(name, call) }
    let partitions = request.partitions == 0 ? 1 : Int(request.partitions)
    let change = TopicChange.create(
      id: .random(), name: name, partitions: partitions,
      settings: try TopicSettings(request.settings, request.cleanup, owner: request.owner))
    let operation = "create topic \(name) with \(partitions) partition\(partitions == 1 ? "" : "s")"
    carryOut(change, operation, call) { () throws(RPCStatus) in
      var response = Proglog_Admin_V1_CreateTopicResponse()
      response.topic = try message(for: name, to: call)
      return response
    }
  }

  @Sendable private func alter(_ request: Proglog_Admin_V1_AlterTopicRequest, _ call: RPCCall) throws(RPCStatus) {
    let name = try TopicName(field: request.name)
    try authorize(name, call)
    let topic = try topic(named: request.name, in: try table(), for: call)
    // What the request leaves out stays as it is.
    let latest = topics.latestTopics?.topic(topic.id) ?? topic
    let present = Proglog_Admin_V1_Topic(latest, in: topics)
    var settings = try TopicSettings(
      request.hasSettings ? request.settings : present.settings, request.hasCleanup ? request.cleanup : present.cleanup,
      owner: request.hasOwner ? request.owner : present.owner)
    let previous = try TopicSettings(
      request.hasSettings && request.hasPreviousSettings ? request.previousSettings : present.settings,
      request.hasCleanup && request.hasPreviousCleanup ? request.previousCleanup : present.cleanup, owner: present.owner
    )
    settings.keep(latest.settings, whereUnchangedFrom: previous)
    let change = TopicChange.alter(
      id: topic.id, partitions: request.partitions == 0 ? nil : Int(request.partitions),
      settings: request.hasSettings || request.hasCleanup || request.hasOwner ? settings : nil)
    carryOut(change, "change topic \(name)", call) { () throws(RPCStatus) in
      var response = Proglog_Admin_V1_AlterTopicResponse()
      response.topic = try message(for: name, to: call)
      return response
    }
  }

  @Sendable private func delete(_ request: Proglog_Admin_V1_DeleteTopicRequest, _ call: RPCCall) throws(RPCStatus) {
    let name = try TopicName(field: request.name)
    try authorize(name, call)
    guard name != .log else { throw RPCStatus(TopicRefusal.reserved) }
    let id = TopicID(request.id)
    guard id != nil || request.id.isEmpty else {
      throw RPCStatus(
        .invalidArgument,
        "id: \"\(request.id.prefix(64))\" is not a topic's id; use the 32 hexadecimal digits that ListTopics shows")
    }
    let operation = "delete topic \(name)"
    topics.confirmEnd { confirmed in
      var result = confirmed.map { Proglog_Admin_V1_DeleteTopicResponse() }.mapError { RPCStatus($0) }
      if topics.topics == nil { result = .failure(RPCStatus(EndUnconfirmed.noLeader)) }
      // The caller's right is to the name, so the id may only narrow it. Repeating a deletion succeeds.
      guard case .success(let response) = result, let topic = topics.topics?.topic(named: name),
        id ?? topic.id == topic.id
      else { return finish(call, operation, result) }
      carryOut(.delete(id: topic.id), operation, call) { () throws(RPCStatus) in response }
    }
  }

  private func authorize(_ name: TopicName, _ call: RPCCall) throws(RPCStatus) {
    if let refusal = access.refusal(of: .admin, on: name.rawValue, to: call) { throw refusal }
  }

  private func message(for name: TopicName, to call: RPCCall) throws(RPCStatus) -> Proglog_Admin_V1_Topic {
    let table = try table()
    return Proglog_Admin_V1_Topic(try topic(named: name.rawValue, in: table, for: call), in: topics)
  }

  private func carryOut(
    _ change: TopicChange, _ operation: String, _ call: RPCCall,
    _ response: @escaping () throws(RPCStatus) -> some SwiftProtobuf.Message
  ) {
    if let limiter, let table = topics.latestTopics {
      do throws(UsageRefusal) { try limiter.check(change, in: table) } catch {
        return finish(
          call, operation, Result<Proglog_Admin_V1_DeleteTopicResponse, RPCStatus>.failure(RPCStatus(error)))
      }
    }
    topics.change(change) { result in
      do throws(RPCStatus) {
        if case .failure(let error) = result { throw RPCStatus(error, addresses, for: call) }
        finish(call, operation, .success(try response()))
      } catch {
        finish(call, operation, Result<Proglog_Admin_V1_DeleteTopicResponse, RPCStatus>.failure(error))
      }
    }
  }

  /// Notes what somebody has asked for, and answers.
  private func finish(_ call: RPCCall, _ operation: String, _ result: Result<some SwiftProtobuf.Message, RPCStatus>) {
    AdministrationLog(logger: logger).finish(call, operation, result)
  }
}

extension TopicName {
  init(field text: String) throws(RPCStatus) {
    do throws(TopicNameError) { self = try TopicName(text) } catch {
      throw RPCStatus(TopicLookupError.invalidName(error))
    }
  }
}

extension TopicID {
  static func random() -> TopicID { TopicID(high: .random(in: 0 ... .max), low: .random(in: 0 ... .max)) }
}

extension TopicSettings {
  /// - Parameter owner: empty: nobody.
  init(
    _ message: Proglog_Admin_V1_TopicSettings, _ cleanup: Proglog_Admin_V1_TopicCleanup, owner: String
  ) throws(RPCStatus) {
    self.init(
      retentionMilliseconds: message.hasRetentionMilliseconds ? message.retentionMilliseconds : nil,
      retentionBytes: message.hasRetentionBytes ? message.retentionBytes : nil, owner: try Self.owner(owner))
    guard let policy = UInt64(exactly: cleanup.policy.rawValue).flatMap(Cleanup.init) else {
      throw RPCStatus(.invalidArgument, "cleanup.policy: use DELETE, COMPACT or COMPACT_AND_DELETE")
    }
    self.cleanup = policy
    if cleanup.hasMinimumLagMilliseconds { minimumLagMilliseconds = cleanup.minimumLagMilliseconds }
    if cleanup.hasMaximumLagMilliseconds { maximumLagMilliseconds = cleanup.maximumLagMilliseconds }
    if cleanup.hasTombstoneMilliseconds { tombstoneMilliseconds = cleanup.tombstoneMilliseconds }
  }

  fileprivate mutating func keep(_ current: TopicSettings, whereUnchangedFrom previous: TopicSettings) {
    if cleanup == previous.cleanup { cleanup = current.cleanup }
    let numbers: [WritableKeyPath<TopicSettings, UInt64?>] = [
      \.retentionMilliseconds, \.retentionBytes, \.minimumLagMilliseconds, \.maximumLagMilliseconds,
      \.tombstoneMilliseconds,
    ]
    for number in numbers where self[keyPath: number] == previous[keyPath: number] {
      self[keyPath: number] = current[keyPath: number]
    }
  }

  static func owner(_ text: String) throws(RPCStatus) -> String? {
    guard text.utf8.count <= maximumOwnerBytes else {
      throw RPCStatus(
        .invalidArgument, "owner: it has \(text.utf8.count) bytes, and at most \(maximumOwnerBytes) are possible")
    }
    // People read it in terminals.
    guard !text.unicodeScalars.contains(where: { $0.properties.generalCategory == .control }) else {
      throw RPCStatus(.invalidArgument, "owner: it contains a control character; write it in plain text")
    }
    return text.isEmpty ? nil : text
  }
}

extension Proglog_Admin_V1_Topic {
  init(_ topic: Topic, in log: any TopicLog) {
    self.init()
    name = topic.name.rawValue
    id = "\(topic.id)"
    partitions = topic.partitions.enumerated().map { place, number in
      var message = Partition()
      message.partition = UInt32(place)
      guard let partition = log.topics?.partition(number), let extent = log.extent(of: number, .readCommitted) else {
        return message
      }
      message.startOffset = extent.start.rawValue
      message.endOffset = extent.end.rawValue
      message.appendedBytes = partition.bytes
      return message
    }
    if let age = topic.settings.retentionMilliseconds { settings.retentionMilliseconds = age }
    if let bytes = topic.settings.retentionBytes { settings.retentionBytes = bytes }
    cleanup.policy = .init(rawValue: Int(topic.settings.cleanup.rawValue)) ?? .delete
    if let time = topic.settings.minimumLagMilliseconds { cleanup.minimumLagMilliseconds = time }
    if let time = topic.settings.maximumLagMilliseconds { cleanup.maximumLagMilliseconds = time }
    if let time = topic.settings.tombstoneMilliseconds { cleanup.tombstoneMilliseconds = time }
    owner = topic.settings.owner ?? ""
  }
}

extension RPCStatus {
  init(_ error: TopicChangeError, _ addresses: ClientAddresses, for call: RPCCall) {
    switch error {
    case .refused(let refusal): self.init(refusal)
    case .unsupported(let version): self.init(TopicLookupError.unsupported(version))
    case .notWritten(let error): self.init(error.addressed(by: addresses, for: call.authority))
    }
  }
}
