import Broker
import CommitLog
import LogFormat
import Raft
import RegistryCore
import ReplicaInterface
import ReplicatedState
import Replication
import Schemas
import SimulatorCore

/// The users' operations on groups, schemas and holds.
extension RetentionRun {
  func commitOffset(in topic: Int) throws {
    let group = pick(["billing", "reader-group"])
    let name = model.contents.topics[topic].name
    let offset = model.contents.topics[topic].partitions[0].count
    let isCommitted = try changeGroups("commits \(name)/0@\(offset) for \(group)") {
      try $0.setOffsets([0: UInt64(offset)], of: group, in: name, $1)
    }
    if isCommitted { model.commit(offset, in: topic, of: group) }
  }

  func deleteGroup(_ name: String) throws {
    if try changeGroups("deletes group \(name)", { try $0.delete(name, $1) }) { model.contents.groups[name] = nil }
  }

  private func changeGroups(
    _ what: String, _ body: @escaping (GroupAdmin, @escaping (BrokerError?) -> Void) throws -> Void
  ) throws -> Bool {
    try succeeds(what, by: anyUser()) { broker, caller, done in
      broker.groups.administer(for: caller) { admin in
        do { try body(admin) { done(Result(refusal: $0)) } } catch {
          done(.failure(error as? BrokerError ?? .invalid("\(error)")))
        }
      }
    }
  }

  func registerSchema() throws {
    let subject = pick(["a-value", "b-value"])
    let schema = ExactJSON.string(#"{"type":"fixed","name":"F","size":1,"doc":"\#(nextSerial())"}"#)
    let answer = try callRegistry(
      "POST", "/subjects/\(subject)/versions", #"{"schema":\#(schema.text)}"#, by: anyUser())
    guard let id = answer?["id"].flatMap({ Int($0.text) }) else { return }
    guard model.contents.schemas.updateValue(subject, forKey: id) == nil else {
      throw RetentionFinding("a schema is kept", "its ID \(id) is given to another")
    }
  }

  /// Hides a subject's versions, and may then delete them permanently.
  func deleteSchema() throws {
    guard let subject = dice.pick(model.contents.schemas.values.compactMap(\.self).sorted()) else { return }
    let user = anyUser()
    _ = try callRegistry("DELETE", "/subjects/\(subject)", by: user)
    guard pick([true, false]), try callRegistry("DELETE", "/subjects/\(subject)?permanent=true", by: user) != nil else {
      return
    }
    try model.deleteSchemas(of: subject, mayTrim: user.mayTrim)
  }

  /// Returns nil if the request is refused.
  func callRegistry(
    _ method: String, _ target: String, _ body: String = "", by user: RetentionUser
  ) throws -> ExactJSON? {
    let call = try RegistryRequest(method: method, target: target, body: Array(body.utf8))
    let server = try site.leader()
    let outcome = try site.ask(server) {
      server.broker.registry.serve(call, for: caller(user, at: server), completion: $0)
    }
    if method != "GET" { note("\(user) sends \(call.line): \(outcome)") }
    guard case .answered(let answer) = outcome, answer.status == 200 else { return nil }
    return try ExactJSON(parsing: Array(answer.body.utf8))
  }

  /// - Parameter duration: is nil to end the hold.
  func changeHold(to duration: Duration?) throws {
    try site.leader()
    guard let (server, files) = site.services.network.leader, let status = cluster.leader?.nodeStatus?.retention,
      duration != nil || status.isHeld
    else { return }
    note(duration.map { "admin holds for \($0.text)" } ?? "admin ends the hold")
    let hold = server.process.loop.enter {
      let until =
        duration.map { files.retentionTime.advanced(by: $0).milliseconds / 1000 } ?? status.note.hold?.until ?? 0
      return files.changeHold(to: duration == nil ? .resumed : .requested, until: until)
    }
    try site.wait(for: "the hold") {
      let shared = cluster.leader?.nodeStatus?.retention.shared?.hold
      return shared == hold
    }
    catchUp()
    model.contents.holds = duration.map { [.init(since: model.time.now, duration: $0)] } ?? []
  }

  /// Does what `logctl cluster confirm-date` does.
  func confirmDate() throws {
    try site.leader()
    guard let (server, files) = site.services.network.leader else { return }
    note("admin confirms the date")
    model.time.confirmDate()
    model.review()
    _ = server.process.loop.enter { files.confirm(date: files.retentionTime) }
    try settle()
  }

  /// Does what `logctl log merge` does.
  func erase() throws {
    try site.leader()
    guard let (server, files) = site.services.network.leader, cluster.leader?.nodeStatus?.retention.isHeld == false
    else { return }
    note("admin asks for an erasure")
    server.process.loop.enter { files.requestErasure(before: server.status.commitIndex.advanced(by: 1)) }
    try settle()
  }
}
