package import NIOCore
import Raft
import ReplicatedState

extension PeerHub {
  /// Times and bounds of the connections between nodes.
  package struct Configuration: Sendable {
    /// As the core's. What was sent and is not acknowledged by the other machine in twice this time ends the
    /// connection.
    var electionTimeout: Duration
    /// The longest frame taken on a data lane, in bytes.
    var maximumFrameBytes: Int
    /// As the core's: this, and one message more, may wait on a data lane before messages are dropped.
    var maximumInflightBytes: Int
    /// The number of bytes that may wait on a control lane before messages are dropped: some thousands of heartbeats.
    var maximumControlBytes: Int
    /// A dialed address must accept within this time.
    var connectTimeout: TimeAmount
    /// The greeting must be over within this time.
    var greetingTimeout: TimeAmount
    /// How long the connections to one who is no member any more stay, for what is on its way.
    var retirementGrace: TimeAmount
    /// Accepted connections: two of each member, and of a former life of each.
    var maximumAccepted: Int
    /// Accepted connections that have not been greeted yet.
    var maximumGreeting: Int

    package init(
      electionTimeout: Duration, maximumFrameBytes: Int, maximumInflightBytes: Int,
      maximumControlBytes: Int = 256 << 10, connectTimeout: TimeAmount = TimeAmount.seconds(1),
      greetingTimeout: TimeAmount = TimeAmount.seconds(10), retirementGrace: TimeAmount = TimeAmount.seconds(5),
      maximumAccepted: Int = 4 * Raft.Configuration.maximumMembers, maximumGreeting: Int = 256
    ) {
      self.electionTimeout = electionTimeout
      self.maximumFrameBytes = maximumFrameBytes
      self.maximumInflightBytes = maximumInflightBytes
      self.maximumControlBytes = maximumControlBytes
      self.connectTimeout = connectTimeout
      self.greetingTimeout = greetingTimeout
      self.retirementGrace = retirementGrace
      self.maximumAccepted = maximumAccepted
      self.maximumGreeting = maximumGreeting
    }

    /// The longest frame that a node has to take: a message of several batches, the largest batch alone, or a snapshot. Whatever this
    /// node's own settings are: what another one with larger ones has committed must come here too.
    ///
    /// - Parameters:
    ///   - messageBytes: of batches in one message, as the core's settings have it.
    ///   - stateBytes: of the state that a snapshot has at most.
    package static func maximumFrameBytes(messageBytes: Int, stateBytes: Int) -> Int {
      max(messageBytes, maximumBatchBytes, stateBytes + DerivedState.maximumConfigurationBytes) + maximumHeadBytes
    }

    /// The size of the largest batch that any leader can send: `max-record-bytes` and `max-batch-bytes` go up to 64
    /// MiB, and a record has some bytes around it.
    private static let maximumBatchBytes = (64 << 20) + (64 << 10)

    /// Everything of a frame but batches, configuration and state, in bytes; it takes some dozens.
    private static let maximumHeadBytes = 1 << 10

    /// TCP_USER_TIMEOUT.
    var userTimeout: Duration { electionTimeout * 2 }
  }
}
