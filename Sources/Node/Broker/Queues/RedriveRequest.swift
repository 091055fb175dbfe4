package import GroupProtocols
import LogFormat
import ReplicatedState

/// Asks for one step of a redrive, which takes a few seconds at most.
package struct RedriveRequest: Sendable {
  package var mode = RedriveMode.requeue
  /// Whether letters that cannot be sent back are passed over for good.
  package var skipsRefused = false
  /// 0: as many as one step takes.
  package var maximumJobs = 0
  /// The cursor of the step before; empty for the first.
  package var cursor = ""

  package init() {}
}

/// The numbers of letters that a step has dealt with.
package struct RedriveResult: Sendable {
  package var sent = 0
  package var withoutCopy = 0
  package var compacted = 0
  package var foreign = 0
  package var refused = 0
  package var remaining = 0
  package var cursor = ""

  var hasProgress: Bool { sent + withoutCopy + compacted + foreign + refused > 0 }
}

/// The ends that the dead-letter topic had at the first step. A redrive stops there, because a job that fails again makes a new letter.
struct RedriveCursor: Sendable, CustomStringConvertible {
  var ends: [PartitionNumber: Offset] = [:]

  init(_ text: String) throws(BrokerError) {
    for part in text.split(separator: "_", maxSplits: TopicTable.maximumPartitions) {
      let fields = part.split(separator: "-", maxSplits: 1)
      guard fields.count == 2, let number = UInt32(fields[0]), let end = UInt64(fields[1]) else {
        throw .invalid("the cursor is not one that a redrive has returned")
      }
      ends[PartitionNumber(number)] = Offset(end)
    }
  }

  var description: String {
    ends.sorted { $0.key < $1.key }.map { "\($0.rawValue)-\($1.rawValue)" }.joined(separator: "_")
  }
}
