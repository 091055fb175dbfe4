#if canImport(FoundationEssentials)
public import FoundationEssentials
#else
public import Foundation
#endif

/// A record in the log.
public struct Record: Sendable, Hashable {
  /// Its position in the log.
  public let offset: UInt64
  /// The value that was produced.
  public let value: [UInt8]
  /// The leader's term when the record was appended.
  public let term: UInt64

  /// Creates a record from its parts.
  public init(offset: UInt64, value: [UInt8], term: UInt64) {
    self.offset = offset
    self.value = value
    self.term = term
  }
}

/// Where a consumer starts.
public enum ConsumePosition: Sendable, Hashable {
  /// The oldest record that the log still has.
  case earliest
  /// After the newest record: only new ones.
  case latest
  /// The record at this offset.
  case offset(UInt64)
  /// The oldest record that was appended at this time or later, according to the servers' clocks.
  case time(Date)
}

/// A member of the cluster.
public struct ClusterServer: Sendable, Hashable {
  /// Its name in the cluster.
  public let id: String
  /// The address for clients, as `HOST:PORT`.
  public let address: String
  /// Whether it is the leader, as far as the server that answered knows.
  public let isLeader: Bool

  /// Creates a server from its parts.
  public init(id: String, address: String, isLeader: Bool) {
    self.id = id
    self.address = address
    self.isLeader = isLeader
  }
}
