import Broker
import ConfigFiles
import CoreMetrics
import Logging
import Raft
import ReplicaInterface

/// Reports what keeps a listener from serving as people expect. Members, files and rights change independently of each
/// other, so it looks again every few seconds, on the node's event loop.
final class ListenerReview {
  private let listeners: [(listener: ServedListener, incomplete: Gauge)]
  private let addresses: KafkaAddresses
  private let broker: Broker
  private let logger: Logger
  /// These were logged last, by the listeners' names.
  private var problems: [String: String] = [:]
  private var wildcards: Set<String> = []
  private var rightsVersion: String?

  init(_ listeners: [ServedListener], addresses: KafkaAddresses, broker: Broker, logger: Logger) {
    self.listeners = listeners.map {
      ($0, Gauge(label: "proglog_kafka_listener_incomplete", dimensions: [("listener", $0.name)]))
    }
    self.addresses = addresses
    self.broker = broker
    self.logger = logger
  }

  func review() {
    let members = broker.cluster.nodeStatus.configuration?.members.map(\.peer.id.name) ?? []
    for (listener, incomplete) in listeners {
      let problem = problem(of: listener, members: members)
      incomplete.record(problem == nil ? 0 : 1)
      guard exchange(&problems[listener.name], with: problem?.why) != problem?.why, let problem else { continue }
      logger.warning(
        "the clients of a Kafka listener cannot reach every member",
        metadata: ["listener": "\(listener.name)", "why": "\(problem.why)", "what_to_do": "\(problem.remedy)"])
    }
    reviewWildcards()
  }

  private func problem(of listener: ServedListener, members: [String]) -> (why: String, remedy: String)? {
    if let problem = listener.addressBook?.contents.problem(forMembers: members) {
      return (problem, "in its file of addresses, give each member its own address, or all the same")
    }
    let lacking = members.filter(addresses.nodes(lacking: listener.name).contains)
    guard lacking.isEmpty else {
      return (
        "it waits for \(lacking.joined(separator: ", ")); while a member without it leads, its clients have no leader",
        "upgrade those members if they are older, and give all members the same listeners"
      )
    }
    guard case .own = listener.settings.addresses else { return nil }
    let silent = addresses.silentNodes
    guard silent.isEmpty else {
      return (
        "its addresses on \(silent.joined(separator: ", ")) are not known",
        "see why in the line \"a member does not say where Kafka's clients reach it\""
      )
    }
    let told = addresses.told(on: listener.name, own: broker.cluster.nodeStatus.peer.id.name)
    let sharing = members.filter { name in told[name] != nil && members.count { told[$0] == told[name] } > 1 }
    guard !sharing.isEmpty else { return nil }
    return (
      "\(sharing.joined(separator: ", ")) advertise the same address",
      "give each member its own, or use one-address in --kafka-listener"
    )
  }

  private func reviewWildcards() {
    let open = listeners.filter(\.listener.settings.security.admitsAnybody).map(\.listener.name)
    let version = broker.gate.rightsVersion
    guard !open.isEmpty, exchange(&rightsVersion, with: version) != version else { return }
    let found = broker.gate.wildcardsAdmittingAnonymous
    for wildcard in found where !wildcards.contains(wildcard) {
      logger.warning(
        "a wildcard also admits clients without a login",
        metadata: [
          "rule": "\(wildcard)", "listeners": "\(open.joined(separator: ", "))",
          "what_to_do": "unless that is intended, name the users instead, or deny ANONYMOUS",
        ])
    }
    wildcards = Set(found)
  }
}
