import ArgumentParser
import Glibc
import ProgLogClient

/// Raises the cluster's version.
struct ClusterUpgradeCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "upgrade",
    abstract: "Lets the cluster use what its new release can do.",
    discussion: """
      After a new release was installed on all nodes, the cluster keeps its version, so that you can still go back to \
      the old release. This command raises the cluster's version to the newest one that its nodes support. From then \
      on, nodes of older releases can no longer be part of the cluster, and there is no way back.

      Nodes of this release serve clients only from version 6 on. The command works with every release. It shows what \
      each member supports, and refuses if one of them is too old or does not answer. It asks you to type 'yes', \
      unless you give --yes.

      Examples:
        logctl cluster upgrade
        logctl cluster upgrade --yes
      """)

  @Flag(help: "Do it without asking.")
  var yes = false

  @OptionGroup var connection: ConnectionOptions

  func run() async throws {
    try await self.connection.withLeader { leader in
      let upgrade = ClusterUpgrade(try await leader { try await $0.versions(at: $1) })
      try Terminal.write(Array(upgrade.table.utf8), to: STDOUT_FILENO)
      guard let version = try upgrade.target else {
        return try Terminal.say(upgrade.withoutTarget)
      }
      if !self.yes {
        try Terminal.say("There is no way back: nodes of older releases can then no longer be part of the cluster.")
        try await Confirmation().ask(before: "raise the cluster to version \(version)", word: "yes")
      }
      let raised = try await leader { try await $0.raiseVersion(to: version, at: $1) }
      try Terminal.say("the cluster has version \(raised)")
    }
  }
}

/// The information to show before a cluster's version is raised.
struct ClusterUpgrade {
  let versions: ClusterVersions

  init(_ versions: ClusterVersions) {
    self.versions = versions
  }

  /// A table of the version that each member supports.
  var table: String {
    TextTable.text(
      [["NAME", "RELEASE", "SUPPORTS", "ADDRESS"]]
        + self.versions.members.map { member in
          let release = (try? member.answer.get())?.version ?? ""
          return [
            member.identity.name, release.isEmpty ? "-" : release,
            member.supported.map { "version \($0)" } ?? "no answer", member.address,
          ]
        })
  }

  /// The message for a cluster that no member could raise any further.
  var withoutTarget: String {
    let present = self.versions.present
    let older = self.versions.members.filter { $0.supported ?? present < present }.map(\.identity.name)
    return older.isEmpty
      ? "the cluster has version \(present), the newest that its members support"
      : "the cluster has version \(present) already: install the new release on \(older.joined(separator: ", "))"
  }

  /// The version to raise the cluster to; `nil`: it has the newest one.
  ///
  /// - Throws: ``ClusterRefusal`` that names the members that stand in the way.
  var target: UInt32? {
    get throws(ClusterRefusal) {
      let newest = self.versions.members.compactMap(\.supported).max() ?? self.versions.present
      guard newest > self.versions.present else { return nil }
      var obstacles: [String] = []
      for member in self.versions.members {
        let name = member.identity.name
        switch member.answer {
        case .failure(let error):
          obstacles.append("\(name) does not answer (\(error)): start it, or remove it from the cluster")
        case .success(let report) where report.supportedVersion < newest:
          obstacles.append(
            "\(name) supports only version \(report.supportedVersion): install the new release there")
        case .success: break
        }
      }
      guard obstacles.isEmpty else {
        throw ClusterRefusal(
          description: "the cluster keeps version \(self.versions.present): " + obstacles.joined(separator: "; "))
      }
      return newest
    }
  }
}
