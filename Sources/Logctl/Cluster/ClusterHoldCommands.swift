import ArgumentParser
import ProgLogClient
import ReplicatedState

/// Pauses all that deletes on its own.
struct ClusterHoldCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "hold",
    abstract: "Pauses retention, compaction, merges and the expiry of the archive.",
    discussion: """
      The hold replaces any earlier one, and survives restarts and changes of leader. It ends when its time is over, \
      or by 'logctl cluster resume'. If the disks fill up meanwhile, producers are refused. A restored cluster starts \
      with a hold of a day.

      Topics and records that somebody deletes during a hold cannot be read any more, but are not erased until it ends.

      Examples:
        logctl cluster hold
        logctl cluster hold --for 3d
      """)

  @Option(
    name: .customLong("for"), help: ArgumentHelp("How long, up to 365d. Default: 1d.", valueName: "time"),
    transform: { try DurationText.duration(argument: $0) })
  var duration: Duration?

  @OptionGroup var connection: ConnectionOptions

  private var seconds: Int64 { self.duration?.components.seconds ?? RetentionHold.defaultSeconds }

  func validate() throws {
    guard self.seconds <= RetentionHold.maximumSeconds else { throw ValidationError("--for must be 365d or less") }
  }

  func run() async throws {
    try await self.connection.withLeader { leader in
      let (retention, uninformed) = try await repeatingIfUnknown {
        try await leader { try await $0.setHold(seconds: UInt32(self.seconds), at: $1) }
      }
      for name in uninformed {
        Terminal.complain("\(name) has not stored the hold: it is down, or its disk has stalled")
      }
      try Terminal.say(retention.holdInForce?.sentence ?? "the hold is over already")
    }
  }
}

/// Ends a hold.
struct ClusterResumeCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "resume",
    abstract: "Ends the hold on retention and merges.",
    discussion: """
      Records that have expired are deleted within seconds. To keep them, raise their topic's retention first.

      Example:
        logctl cluster resume
      """)

  @OptionGroup var connection: ConnectionOptions

  func run() async throws {
    try await self.connection.withLeader { leader in
      _ = try await repeatingIfUnknown { try await leader { try await $0.endHold(at: $1) } }
      try Terminal.say("retention and merges go on")
    }
  }
}

/// A leader whose disk stalls keeps a change of the hold to itself, and passes it on when it recovers. Making the same change at its
/// successor keeps the status from showing the opposite until then.
func repeatingIfUnknown<Value>(_ change: () async throws -> Value) async throws -> Value {
  do { return try await change() } catch {
    // If the second attempt fails, the outcome of the first is still unknown.
    guard case AdminError.outcomeUnknown = error, let value = try? await change() else { throw error }
    return value
  }
}
