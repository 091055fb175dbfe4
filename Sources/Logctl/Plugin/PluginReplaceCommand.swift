import ArgumentParser
import KubernetesClient

struct PluginReplaceCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "replace", abstract: "Replaces a server by one with a new volume, on whichever node suits it.",
    discussion: """
      Use it when a node is gone or drained, a volume is damaged, or servers share a node. It sets the annotation \
      \(annotation) on the server's claim. The operator removes the server from the cluster, deletes the claim, and \
      lets a new server copy the log. It waits until a quorum of the others has the whole log. To keep the server off \
      a working node, cordon that node first.

      Example:
        kubectl proglog replace orders-1 -n shop
      """)

  private static let annotation = "proglog.io/replace"
  private static let pollInterval = Duration.seconds(1)

  @Argument(help: ArgumentHelp("The server's pod, such as orders-1.", valueName: "pod")) var pod: ObjectName
  @Flag(help: "Do not ask before the volume is given up.") var yes = false
  @Option(help: ArgumentHelp("How long to wait for the new server; 0 returns at once.", valueName: "seconds"))
  var timeout: UInt32 = 600
  @OptionGroup var options: PluginOptions

  private var log: String? { self.pod.name.wholeMatch(of: /(.+)-[0-9]+/).map { String($0.1) } }

  func validate() throws {
    guard self.log != nil else { throw ValidationError("name a server's pod, such as \(self.pod.name)-1") }
  }

  func run() async throws {
    try await self.options.withLog(self.log) { published, client in
      let name = self.pod.name
      let member = try published.replaceableMember(name)
      let key = ObjectKey(namespace: published.log.namespace, name: "data-\(name)")
      guard let claim = try await PublishedLog.get(.persistentVolumeClaim, key, client) else {
        throw CommandFailure("\(name) has no claim to replace: see 'kubectl proglog status'")
      }
      if !self.yes { try await Confirmation().ask(before: "delete the volume of \(name)", word: name) }
      // The UID makes the patch fail if the claim has been replaced meanwhile.
      let metadata: JSONValue = ["uid": .string(claim.uid), "annotations": [Self.annotation: "true"]]
      _ = try await client.mergePatch(.persistentVolumeClaim, key, ["metadata": metadata])
      try Terminal.say("asked the operator to replace \(name)")
      if self.timeout > 0 { try await self.wait(forSuccessorOf: member, in: published.log.key, client) }
    }
  }

  private func wait(forSuccessorOf old: JSONValue, in log: ObjectKey, _ client: RESTClient) async throws {
    let deadline = ContinuousClock.now + .seconds(self.timeout)
    var shown: String?
    while ContinuousClock.now < deadline {
      try await Task.sleep(for: Self.pollInterval)
      let published = try await PublishedLog.log(LogReference(namespace: log.namespace, name: log.name), client)
      let member = try published.replaceableMember(self.pod.name)
      if let role = published.role(of: member, succeeding: old) {
        return try Terminal.say("\(self.pod.name) is a \(role) again, on node \(member["node"]?.string ?? "unknown")")
      }
      if let step = published.steps.first(where: { $0.contains(self.pod.name) }), step != shown {
        try Terminal.say(step)
        shown = step
      }
    }
    throw CommandFailure(
      "\(self.pod.name) is not back after \(self.timeout) s. The request stands: follow it with 'kubectl proglog status', "
        + "or withdraw it with 'kubectl -n \(log.namespace) annotate pvc data-\(self.pod.name) \(Self.annotation)-'")
  }
}

extension PublishedLog {
  /// Returns "voter" or "reader" once a new server has taken an old one's place, and nil until then.
  func role(of member: JSONValue, succeeding old: JSONValue) -> String? {
    guard member["incarnation"] != old["incarnation"], member["ready"] == true else { return nil }
    if member["role"] == "voter" { return "voter" }
    // Readers are the pods after the voters, and stay learners.
    guard member["role"] == "learner", let voters = self.log.spec["replicas"]?.integer,
      let ordinal = member["name"]?.string?.split(separator: "-").last.flatMap({ Int64($0) })
    else { return nil }
    return ordinal >= voters ? "reader" : nil
  }

  /// The entry of `status.members` for a server that has others to copy from.
  func replaceableMember(_ name: String) throws -> JSONValue {
    guard let member = self.members.first(where: { $0["name"]?.string == name }) else {
      let names = self.members.compactMap { $0["name"]?.string }.joined(separator: ", ")
      throw CommandFailure("ProgLog \(self.log.key) has no server \(name); it has \(names.isEmpty ? "none" : names)")
    }
    guard self.log.spec["replicas"] != 1 else {
      throw CommandFailure("\(name) has the only copy of the log: scale the log to 3 servers first")
    }
    guard self.log.spec["hibernated"] != true else {
      throw CommandFailure("ProgLog \(self.log.key) is hibernated: set spec.hibernated to false first")
    }
    return member
  }
}
