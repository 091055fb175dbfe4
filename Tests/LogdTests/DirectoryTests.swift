import LogFormat
import Testing

@testable import Logd
@testable import Raft

/// Tests the state that a data directory reports before and after its log is open.
@Suite("Data directories")
struct DirectoryTests {
  @Test(
    "a directory is used, used with a word about strangers, or refused for proglog's records",
    arguments: [
      ([], [], .usable),
      (["lost+found", ".snapshot", ".gitkeep"], [], .usable),
      // A log that was being begun when the machine stopped.
      (["lock", "vote", "meta.new", "00000000000000000001.store"], [], .usable),
      (["meta", "vote", "notes.txt", "raft", "log"], ["0.store"], .usable),
      (["logd.yaml", "certs"], [], .foreignFiles(["certs", "logd.yaml"])),
      // These entries belong to no log.
      (["log", "raft"], [], .foreignFiles(["log", "raft"])),
      (["log", "raft"], ["0.store", "0.index"], .proglog),
      (["log"], ["120.index", "120.store"], .proglog),
      (["0.store", "0.index"], [], .proglog),
    ] as [([String], [String], DirectoryContents)])
  func contents(names: [String], logNames: [String], contents: DirectoryContents) {
    #expect(DirectoryContents(names: names, logNames: logNames) == contents)
  }

  @Test("the directory's name is taken where nobody chose one, and one that was chosen must be it")
  func names() throws {
    func name(_ configured: String, isGiven: Bool, known: String?) throws -> String {
      try NodeNameResolver.name(configured: configured, isGiven: isGiven, known: known, directory: "/data")
    }
    #expect(try name("host", isGiven: false, known: nil) == "host")
    #expect(try name("n1", isGiven: true, known: nil) == "n1")
    #expect(try name("n1", isGiven: true, known: "n1") == "n1")
    #expect(try name("3f2a", isGiven: false, known: "77c1") == "77c1")
    let error = #expect(throws: WrongNodeName.self) { try name("n2", isGiven: true, known: "n1") }
    #expect(
      error?.description
        == "/data belongs to the node n1, and --node-name is n2: to continue as n1, use that name or none; "
        + "for a new node n2, use an empty directory")
  }

  @Test("a directory's name is that of the member with its incarnation, in the newest configuration that has one")
  func nameInLog() {
    func configuration(_ members: [(String, UInt64)]) -> Raft.Configuration {
      Raft.Configuration(
        clusterID: "alpha",
        members: members.map {
          Member(
            peer: Peer(id: NodeID($0), incarnation: LogIncarnation(high: 0, low: $1)), address: "\($0):1", role: .voter)
        })
    }
    let own = LogIncarnation(high: 0, low: 1)
    let older = configuration([("a", 1), ("b", 2)])
    #expect(NodeNameResolver.name(of: own, in: [older]) == "a")
    #expect(NodeNameResolver.name(of: own, in: [configuration([("b", 2)]), older]) == "a")
    #expect(NodeNameResolver.name(of: own, in: [configuration([("a", 3)])]) == nil)
    #expect(NodeNameResolver.name(of: own, in: []) == nil)
  }
}
