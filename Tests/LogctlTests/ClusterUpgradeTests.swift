import ProgLogClient
import Synchronization
import Testing

@testable import Logctl

@Suite("logctl cluster upgrade")
struct ClusterUpgradeTests {
  private func member(_ name: String, _ supported: UInt32?) -> MemberVersion {
    let identity = NodeIdentity(name: name, incarnation: "1")
    var report = NodeReport(identity: identity, address: "\(name):1")
    report.version = "0.3.0"
    let silence = AdminError.failed(.unreachable(address: "\(name):1", cause: "connection refused"))
    if let supported { report.supportedVersion = supported }
    return MemberVersion(
      identity: identity, address: "\(name):1", answer: supported == nil ? .failure(silence) : .success(report))
  }

  private func upgrade(_ present: UInt32, _ supported: UInt32?...) -> ClusterUpgrade {
    ClusterUpgrade(
      ClusterVersions(
        present: present, members: supported.enumerated().map { self.member("log-\($0.offset)", $0.element) }))
  }

  @Test("the cluster gets the newest version that its members support, and keeps one that is the newest")
  func target() throws {
    #expect(try self.upgrade(1, 2, 2, 2).target == 2)
    #expect(try self.upgrade(2, 2, 2).target == nil)
    #expect(try self.upgrade(1, 1, 1).target == nil)
    #expect(try self.upgrade(2, 2, nil).target == nil)
  }

  @Test("a member that is too old for the present version is named")
  func leftBehind() {
    #expect(self.upgrade(6, 6, nil).withoutTarget == "the cluster has version 6, the newest that its members support")
    #expect(
      self.upgrade(6, 6, 5).withoutTarget == "the cluster has version 6 already: install the new release on log-1")
  }

  @Test("members that are too old, or do not answer, stand in the way by name")
  func obstacles() {
    let error = #expect(throws: ClusterRefusal.self) { try self.upgrade(1, 2, 1, nil).target }
    #expect(
      error?.description
        == "the cluster keeps version 1: log-1 supports only version 1: install the new release there; log-2 does not "
        + "answer (cannot reach log-2:1: connection refused: is logd running there?): start it, or remove it from the "
        + "cluster")
  }

  @Test("each member is shown with what it supports")
  func table() {
    #expect(
      self.upgrade(1, 2, nil).table == """
        NAME   RELEASE  SUPPORTS   ADDRESS
        log-0  0.3.0    version 2  log-0:1
        log-1  -        no answer  log-1:1

        """)
  }

  @Test(
    "what cannot be undone is done when the word is typed, and not otherwise",
    arguments: [("yes\n", true), ("yes", true), ("yes \r\n", true), ("y\n", false), ("\n", false), (nil, false)]
      as [(String?, Bool)])
  func confirmation(answer: String?, isDone: Bool) async throws {
    let shown = Mutex("")
    let confirmation = Confirmation(isTerminal: true) { text in
      shown.withLock { $0 += text }
    } read: {
      answer
    }
    if isDone {
      try await confirmation.ask(before: "do it", word: "yes")
    } else {
      await #expect(throws: Confirmation.Refused.self) { try await confirmation.ask(before: "do it", word: "yes") }
    }
    #expect(shown.withLock { $0 } == "Type yes to do it: ")
  }

  @Test("without a person to ask, the flag is asked for")
  func nobodyToAsk() async throws {
    let confirmation = Confirmation(isTerminal: false)
    let error = await #expect(throws: Confirmation.Missing.self) {
      try await confirmation.ask(before: "delete topic a", word: "a")
    }
    #expect(error?.description == "to delete topic a without being asked, add --yes")
  }
}
