import Authorization
package import Broker
package import CommitLog
import LogFormat
import NIOCore
import ProgLogAPI
package import RPCServer
import ReplicaInterface
import ReplicatedState
import SwiftProtobuf

/// `proglog.admin.v1.Topics`, served on the event loop that owns the log.
package struct TopicAdminService: Sendable {
  package static let name = "proglog.admin.v1.Topics"

  private typealias Listing = Proglog_Admin_V1_ListTopicsResponse

  /// The most partitions in one listing. By naming a large topic repeatedly, a small request could ask for gigabytes.
  private static let maximumListedPartitions = 2 * TopicTable.maximumPartitions

  let broker: Broker
  /// The cluster's retention.
  let retention: RetentionPolicy
  /// How long a deleted topic can be restored.
  let undeleteWindow: Duration

  package init(broker: Broker, retention: RetentionPolicy, undeleteWindow: Duration) {
    self.broker = broker
    self.retention = retention
    self.undeleteWindow = undeleteWindow
  }

  var admin: TopicAdmin { broker.topicAdmin }

  package var methods: [RPCMethod] {
    [
      unary("ListTopics", list), unary("CreateTopic", create), unary("AlterTopic", alter), unary("DeleteTopic", delete),
      unary("ListDeletedTopics", listDeleted), unary("UndeleteTopic", undelete), unary("PurgeTopic", purge),
      unary("SetTopicConfig", configure), unary("ResetTopicConfig", resetConfig),
      unary("DescribeTopicConfig", describeConfig), unary("DeleteRecords", deleteRecords),
      unary("ExplainRetention", explainRetention),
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
    broker.catalog.confirmEnd { unconfirmed in
      if let unconfirmed { return answer(call) { () throws(RPCStatus) -> Listing in throw RPCStatus(unconfirmed) } }
      guard request.withUsage else { return list(request, keptBytes: nil, call) }
      broker.diskUsage.measurePartitions { list(request, keptBytes: $0, call) }
    }
  }

  private func list(
    _ request: Proglog_Admin_V1_ListTopicsRequest, keptBytes: [PartitionNumber: UInt64]?, _ call: RPCCall
  ) {
    guard !call.isEnded else { return }
    let (work, caller) = (broker.longWork.request(for: call), call.caller)
    func describe(_ topic: CatalogTopic) -> Proglog_Admin_V1_Topic {
      var message = Proglog_Admin_V1_Topic(topic, in: broker.catalog, keptBytes: keptBytes)
      if request.withUsage { message.traffic = .init(broker.catalog.traffic.totals(of: topic.partitions)) }
      return message
    }
    func respond(_ topics: [Proglog_Admin_V1_Topic]) {
      // A node that has lost its topics meanwhile has described some without offsets.
      let found: Result<_, BrokerError> =
        broker.catalog.table == nil ? .failure(.unconfirmed(.noLeader)) : .success(topics)
      let rows = topics.reduce(0) { $0 + $1.partitions.count }
      call.respond(as: work, rows: rows, from: { found }, { topics in Listing.with { $0.topics = topics } })
    }
    guard !request.names.isEmpty else {
      // Clients of earlier releases do not expect topic `log`.
      let topics = broker.catalog.view.allTopics.dropFirst(request.withUsage ? 0 : 1)
      return work.compactMap(
        topics, rows: { $0.partitions.count },
        { broker.gate.allows(.seeTopic, on: $0.name.rawValue, to: caller) ? describe($0) : nil }, then: respond)
    }
    var partitions = 0
    work.compactMap(
      request.names, rows: { $0.partitions.count },
      { name -> Proglog_Admin_V1_Topic? in
        guard !call.isEnded else { return nil }
        do throws(RPCStatus) {
          let topic = try listedTopic(named: name, withLog: request.withUsage, for: caller)
          partitions += topic.partitions.count
          guard partitions <= Self.maximumListedPartitions else {
            throw RPCStatus(.invalidArgument, "names: they have more partitions than a cluster; name each topic once")
          }
          return describe(topic)
        } catch {
          call.finish(error)
          return nil
        }
      }, then: respond)
  }

  private func listedTopic(named name: String, withLog: Bool, for caller: Caller) throws(RPCStatus) -> CatalogTopic {
    do throws(BrokerError) { try broker.gate.permit(.seeTopic, on: name, to: caller) } catch { throw RPCStatus(error) }
    if withLog, name == TopicName.log.rawValue { return .log }
    return CatalogTopic(try topic(named: TopicName(field: name), for: caller))
  }

  func topic(named name: TopicName, for caller: Caller) throws(RPCStatus) -> Topic {
    do throws(BrokerError) { return try admin.topic(named: name, for: caller) } catch {
      guard case .topic(let refusal) = error else { throw RPCStatus(error) }
      // A producer chooses partitions before it sends, so it must know how many there will be.
      throw RPCStatus(refusal, metadata: admin.partitionsOnAppend.map { ["partitions_on_produce": "\($0)"] } ?? [:])
    }
  }

  // MARK: Changing

  @Sendable private func create(_ request: Proglog_Admin_V1_CreateTopicRequest, _ call: RPCCall) throws(RPCStatus) {
    let name = try TopicName(field: request.name)
    do throws(BrokerError) { try admin.permitCreating(request.name, to: call.caller) } catch { throw RPCStatus(error) }
    var settings = try TopicSettings(request.settings, request.cleanup, owner: request.owner)
    // A repeated request succeeds, whatever Kafka's tools have set since.
    if let existing = broker.catalog.lookUp(request.name) { settings = existing.settings.replacing(settings) }
    let operation = TopicOperation.create(
      name, id: broker.environment.randomTopicID(), partitions: request.partitions == 0 ? 1 : Int(request.partitions),
      settings: settings)
    admin.perform(operation, for: call.caller) { result in
      answer(call) { () throws(RPCStatus) in
        var response = Proglog_Admin_V1_CreateTopicResponse()
        response.topic = try message(for: name, after: result, call)
        return response
      }
    }
  }

  @Sendable private func alter(_ request: Proglog_Admin_V1_AlterTopicRequest, _ call: RPCCall) throws(RPCStatus) {
    let name = try permittedName(request.name, to: request.rights, call)
    let topic = try topic(named: name, for: call.caller)
    // Settings that the request omits stay unchanged.
    let latest = admin.latestSettings(of: topic)
    let present = Proglog_Admin_V1_Topic(latest)
    var settings = try TopicSettings(
      request.hasSettings ? request.settings : present.settings, request.hasCleanup ? request.cleanup : present.cleanup,
      owner: request.hasOwner ? request.owner : present.owner)
    let previous = try TopicSettings(
      request.hasSettings && request.hasPreviousSettings ? request.previousSettings : present.settings,
      request.hasCleanup && request.hasPreviousCleanup ? request.previousCleanup : present.cleanup, owner: present.owner
    )
    settings.keep(latest, whereUnchangedFrom: previous)
    let operation = TopicOperation.alter(
      topic, partitions: request.partitions == 0 ? nil : Int(request.partitions),
      settings: request.hasSettings || request.hasCleanup || request.hasOwner ? latest.replacing(settings) : nil)
    admin.perform(operation, for: call.caller) { answer(call, withAltered: name, after: $0) }
  }

  func answer(_ call: RPCCall, withAltered name: TopicName, after change: Result<Void, BrokerError>) {
    answer(call) { () throws(RPCStatus) in
      var response = Proglog_Admin_V1_AlterTopicResponse()
      response.topic = try message(for: name, after: change, call)
      return response
    }
  }

  @Sendable private func delete(_ request: Proglog_Admin_V1_DeleteTopicRequest, _ call: RPCCall) throws(RPCStatus) {
    let name = try permittedName(request.name, to: [.deleteTopic], call)
    do throws(TopicRefusal) { try admin.checkDeletable(name) } catch { throw RPCStatus(error) }
    let id = request.id.isEmpty ? nil : try TopicID(field: request.id)
    admin.deleteIfPresent(name, id: id, for: call.caller) { result in
      answer(call) { () throws(RPCStatus) in
        let remaining = try result.mapError { RPCStatus($0) }.get() ? undeleteWindow : .zero
        return Proglog_Admin_V1_DeleteTopicResponse.with {
          $0.remainingMilliseconds = UInt64(remaining / .milliseconds(1))
        }
      }
    }
  }

  func permittedName(
    _ text: String, to rights: [Right], _ call: RPCCall
  ) throws(RPCStatus) -> TopicName {
    let name = try TopicName(field: text)
    do throws(BrokerError) {
      for right in rights { try broker.gate.permit(right, on: text, to: call.caller) }
    } catch { throw RPCStatus(error) }
    return name
  }

  func message(
    for name: TopicName, after change: Result<Void, BrokerError>, _ call: RPCCall
  ) throws(RPCStatus) -> Proglog_Admin_V1_Topic {
    try change.mapError { RPCStatus($0) }.get()
    return Proglog_Admin_V1_Topic(CatalogTopic(try topic(named: name, for: call.caller)), in: broker.catalog)
  }

  func answer(_ call: RPCCall, with response: () throws(RPCStatus) -> some SwiftProtobuf.Message) {
    // A call that its client gave up was carried out all the same.
    guard !call.isEnded else { return }
    do throws(RPCStatus) { call.respond(with: try response()) } catch { call.finish(error) }
  }
}

extension Proglog_Admin_V1_AlterTopicRequest {
  /// As in Kafka, partitions and settings are rights of their own.
  fileprivate var rights: [Right] {
    guard hasSettings || hasCleanup || hasOwner else { return [.addPartitions] }
    return partitions == 0 ? [.changeTopicSettings] : [.addPartitions, .changeTopicSettings]
  }
}

extension TopicName {
  init(field text: String) throws(RPCStatus) {
    do throws(TopicNameError) { self = try TopicName(text) } catch {
      throw RPCStatus(BrokerError.invalidName(error))
    }
  }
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

  /// Those that the messages have.
  private static var numbers: [WritableKeyPath<TopicSettings, UInt64?>] {
    [
      \.configuredAgeMilliseconds, \.retentionBytes, \.minimumLagMilliseconds, \.maximumLagMilliseconds,
      \.tombstoneMilliseconds,
    ]
  }

  /// With all that the messages have from `wanted`. What only Kafka's requests can set stays.
  fileprivate func replacing(_ wanted: TopicSettings) -> TopicSettings {
    var settings = self
    (settings.owner, settings.cleanup) = (wanted.owner, wanted.cleanup)
    for number in Self.numbers { settings[keyPath: number] = wanted[keyPath: number] }
    return settings
  }

  fileprivate mutating func keep(_ current: TopicSettings, whereUnchangedFrom previous: TopicSettings) {
    if cleanup == previous.cleanup { cleanup = current.cleanup }
    for number in Self.numbers where self[keyPath: number] == previous[keyPath: number] {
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
  /// With nothing but the settings.
  fileprivate init(_ own: TopicSettings) {
    self.init()
    if let age = own.configuredAgeMilliseconds { settings.retentionMilliseconds = age }
    if let bytes = own.retentionBytes { settings.retentionBytes = bytes }
    cleanup.policy = .init(rawValue: Int(own.cleanup.rawValue)) ?? .delete
    if let time = own.minimumLagMilliseconds { cleanup.minimumLagMilliseconds = time }
    if let time = own.maximumLagMilliseconds { cleanup.maximumLagMilliseconds = time }
    if let time = own.tombstoneMilliseconds { cleanup.tombstoneMilliseconds = time }
    owner = own.owner ?? ""
    ignoresUnlimitedAge = own.ignoresUnlimitedAge
  }

  /// - Parameter keptBytes: nil: not measured.
  init(_ topic: CatalogTopic, in catalog: Catalog, keptBytes: [PartitionNumber: UInt64]? = nil) {
    self.init(topic.settings)
    name = topic.name.rawValue
    id = "\(topic.listedID)"
    config = .with { $0.values = TopicConfigs.withoutFields(of: topic.settings) }
    mirror = catalog.mirror(of: topic) ?? ""
    partitions = topic.partitions.enumerated().map { index, number in
      var message = Partition()
      message.partition = UInt32(index)
      guard let extent = catalog.partition(number).extent else { return message }
      message.startOffset = extent.start.rawValue
      message.endOffset = extent.end.rawValue
      message.appendedBytes = catalog.table?.partition(number)?.bytes ?? 0
      if let keptBytes { message.keptBytes = keptBytes[number] ?? 0 }
      return message
    }
  }
}

extension Proglog_Admin_V1_TopicTraffic {
  fileprivate init(_ totals: TopicCounters.Totals) {
    self.init()
    (recordsIn, bytesIn) = (totals.recordsIn, totals.bytesIn)
    (recordsOut, bytesOut) = (totals.recordsOut, totals.bytesOut)
  }
}
