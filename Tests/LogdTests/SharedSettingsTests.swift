import CommitLog
import LogFormat
import ReplicatedState
import Testing

@testable import Broker
@testable import Logd
@testable import Raft
@testable import ReplicaInterface

/// Settings that the nodes of a cluster should have alike.
@Suite("Shared settings")
struct SharedSettingsTests {
  private static func settings(_ flags: [SettingKey: String] = [:]) throws -> SharedSettings {
    SharedSettings(try NodeConfiguration(RawSettings(flags: flags), hostName: "h"))
  }

  @Test(
    "a few bytes say which settings differ",
    arguments: [
      ([:], []), ([.maximumRecordBytes: "1MiB", .nodeName: "b", .rpcPort: "9"], []),
      ([.maximumRecordBytes: "4MiB"], ["max-record-bytes"]),
      ([.retentionAge: "7d", .maximumStoreBytes: "8MiB"], ["max-store-bytes", "retention-age"]),
      ([.membership: "managed", .electionTimeout: "2s"], ["election-timeout", "membership"]),
    ] as [([SettingKey: String], [String])])
  func differences(flags: [SettingKey: String], names: [String]) throws {
    let digest = try Self.settings(flags).digest
    #expect(digest.utf8.count <= 8)
    #expect(try Self.settings().differences(from: digest) == names)
    #expect(
      try Self.settings().differences(from: String(digest.prefix(2))) == names.filter { $0 == "max-record-bytes" })
  }

  // Nodes of two versions compare them: a digest never changes.
  @Test("the defaults' digest is what it always was")
  func golden() throws { #expect(try Self.settings().digest == Self.goldenDigest) }

  private static let goldenDigest = "WWyjuBup"

  @Test("a member that differs is told of once, again when it changes, and a stranger never")
  func comparison() throws {
    func peer(_ name: String) -> Peer { Peer(id: NodeID(name), incarnation: LogIncarnation(high: 0, low: 1)) }
    func tags(_ name: String, _ flags: [SettingKey: String]?) throws -> [String: String] {
      let request = JoinRequest(peer: peer(name), address: "\(name):1", role: .voter, wasMember: true)
      let tag = try flags.map { SettingsComparison.tag(try Self.settings($0)) } ?? [:]
      return MemberTags(request).encoded.merging(tag) { own, _ in own }
    }
    let members = ["a", "b", "c"].map { Member(peer: peer($0), address: "\($0):1", role: .voter) }
    var status = NodeStatus.make(
      peer("a"), address: "a:1", configuration: Raft.Configuration(clusterID: "alpha", members: members),
      leader: peer("b"))
    status.settings = try Self.settings()
    var comparison = SettingsComparison()
    func differences(_ tags: [[String: String]]) -> [SettingsComparison.Difference] {
      comparison.newDifferences(in: tags, status)
    }
    let large = [SettingKey.maximumRecordBytes: "4MiB"]
    // An older version says nothing.
    let seen = [try tags("a", large), try tags("b", large), try tags("c", nil), try tags("x", large)]
    #expect(differences(seen) == [.init(member: NodeID("b"), settings: ["max-record-bytes"])])
    #expect(differences(seen) == [])
    #expect(differences([try tags("b", [:])]) == [])
    #expect(differences(seen).count == 1)
  }
}
