import GRPCCore
import GRPCNIOTransportHTTP2Posix
package import ProgLogAPI
import SwiftProtobuf

/// A node's report on holds and erasure.
package struct RetentionReport: Sendable, Hashable {
  package struct Hold: Sendable, Hashable {
    package enum State: String, Sendable {
      case restored
      case requested
      case resumed
    }

    package var state: State
    /// When it ends or would have ended, in seconds since 1970.
    package var until: Int64

    package init(_ state: State, until: Int64) { (self.state, self.until) = (state, until) }
  }

  /// The last one, even if it is over.
  package var hold: Hold?
  package var isHeld: Bool
  /// The reason why removed records are still stored after their deadline. Only a leader reports it.
  package var erasureProblem: String?
  /// A sentence on downtime that does not count toward ages yet. Only a leader reports it.
  package var waitingDowntime: String?

  package init(hold: Hold? = nil, isHeld: Bool = false) { (self.hold, self.isHeld) = (hold, isHeld) }

  package var holdInForce: Hold? { self.isHeld ? self.hold : nil }
}

extension RetentionReport {
  init(_ status: Proglog_Admin_V1_RetentionStatus) {
    let state: Hold.State =
      switch status.hold.state {
      case .restored: .restored
      case .requested, .unspecified, .UNRECOGNIZED: .requested
      case .resumed, .outOfSpace: .resumed
      }
    self.init(hold: status.hasHold ? Hold(state, until: status.hold.until) : nil, isHeld: status.isHeld)
    self.erasureProblem = status.erasureProblem.nonEmpty
    self.waitingDowntime = status.waitingDowntime.nonEmpty
  }
}

/// Holds, and erasing on request.
extension AdminClient {
  package typealias HoldOutcome = (retention: RetentionReport, uninformed: [String])

  /// - Parameter until: in seconds since 1970.
  package func setHold(until: Int64, at address: NodeAddress) async throws -> HoldOutcome {
    try await self.setHold(.until(until), at: address)
  }

  package func setHold(seconds: UInt32, at address: NodeAddress) async throws -> HoldOutcome {
    try await self.setHold(.seconds(seconds), at: address)
  }

  private func setHold(
    _ end: Proglog_Admin_V1_SetHoldRequest.OneOf_End, at address: NodeAddress
  ) async throws -> HoldOutcome {
    let response = try await self.call(address, changes: true) {
      try await $0.setHold(.with { $0.end = end }, options: $1)
    }
    return (RetentionReport(response.retention), response.uninformedMembers)
  }

  /// - Parameter until: only a hold that lasts until then is ended; `nil`: any.
  package func endHold(until: Int64? = nil, at address: NodeAddress) async throws -> HoldOutcome {
    let response = try await self.call(address, changes: true) {
      try await $0.endHold(.with { $0.until = until ?? 0 }, options: $1)
    }
    return (RetentionReport(response.retention), response.uninformedMembers)
  }

  /// - Parameter date: 0 to ask for the date, and that of the response to confirm it.
  package func confirm(date: Int64, at address: NodeAddress) async throws -> Proglog_Admin_V1_ConfirmDateResponse {
    // Repeating it does no harm.
    try await self.call(address, changes: false) {
      try await $0.confirmDate(.with { $0.date = date }, options: $1)
    }
  }

  /// - Parameter index: 0 at first, then that of the response.
  package func merge(before index: UInt64, at address: NodeAddress) async throws -> Proglog_Admin_V1_MergeResponse {
    // Repeating it does no harm.
    try await self.call(address, changes: false) { try await $0.merge(.with { $0.index = index }, options: $1) }
  }

  /// - Parameter index: 0 to list what is lost, and that of the response to give it up.
  package func acceptLoss(
    before index: UInt64, at address: NodeAddress
  ) async throws -> Proglog_Admin_V1_AcceptLossResponse {
    try await self.call(address, changes: index > 0) {
      try await $0.acceptLoss(.with { $0.endIndex = index }, options: $1)
    }
  }

  package func exchange(
    _ note: Proglog_Admin_V1_RetentionNote, at address: NodeAddress
  ) async throws -> Proglog_Admin_V1_ExchangeRetentionNoteResponse {
    try await self.connect(address, changes: false) { connection, options in
      try await Proglog_Admin_V1_Files.Client(wrapping: connection).exchangeRetentionNote(note, options: options)
    }
  }
}
