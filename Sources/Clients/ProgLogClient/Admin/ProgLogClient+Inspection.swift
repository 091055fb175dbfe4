import GRPCCore
package import ProgLogAPI
import SwiftProtobuf

#if canImport(FoundationEssentials)
import FoundationEssentials
#else
import Foundation
#endif

/// Inspection calls, which are meant for tools and not for applications.
extension ProgLogClient {
  /// The partitions that the members of a group read.
  package func assignments(group: String) async throws -> [Proglog_Admin_V1_ListAssignmentsResponse.Assignment] {
    let request = Proglog_Admin_V1_ListAssignmentsRequest.with { $0.group = group }
    return try await self.routed(.leader) { node, options in
      try await node.groups.listAssignments(request, options: options).assignments
    }
  }

  package func openTransactions() async throws -> [Proglog_Admin_V1_OpenTransaction] {
    try await self.routed(.leader) { node, options in
      try await Proglog_Admin_V1_Transactions.Client(wrapping: node.connection)
        .listOpenTransactions(.init(), options: options).transactions
    }
  }

  /// Records from the start of `offsets` on: about `bytes` of them at most, and maybe some behind its end.
  ///
  /// Unlike a consumer it waits for no new record and reads little ahead, which suits a caller that jumps about.
  package func fetch(
    topic: String, partition: UInt32, offsets: Range<UInt64>, bytes: UInt32
  ) async throws -> Log_V2_ConsumeResponse {
    var request = Log_V2_ConsumeRequest.with {
      ($0.topic, $0.partition, $0.offset) = (topic, partition, offsets.lowerBound)
      ($0.maxRecords, $0.maxBytes) = (UInt32(clamping: offsets.upperBound - offsets.lowerBound), bytes)
    }
    let first = try await self.routed(.reader, requested: request.offset) { [request] node, options in
      try await node.topics.consume(request, options: options)
    }
    let fetch = Fetch(first, end: offsets.upperBound, bytes: Int(bytes))
    guard first.nextOffset > offsets.lowerBound, !fetch.isComplete else { return first }
    // An answer ends at each compressed batch, and a batch may have one record. A stream saves a round trip for each.
    request.offset = first.nextOffset
    return try await self.routed(.reader, requested: request.offset) { [request] node, options in
      try await node.topics.consumeStream(request, options: options) { response in
        var fetch = fetch
        for try await answer in response.messages {
          fetch.add(answer)
          if fetch.isComplete { break }
        }
        return fetch.all
      }
    }
  }
}

/// Consecutive answers as one.
private struct Fetch: Sendable {
  /// Far below the time of an attempt.
  private static let longest = Duration.milliseconds(250)
  /// About what a record takes in an answer besides its key and value.
  private static let recordOverheadBytes = 32

  private(set) var all = Log_V2_ConsumeResponse()
  private let end: UInt64
  /// Half of what was asked for: an answer that the limit has cut is never quite full.
  private var missingBytes: Int
  private let deadline = ContinuousClock.now + Self.longest

  init(_ first: Log_V2_ConsumeResponse, end: UInt64, bytes: Int) {
    (self.end, self.missingBytes) = (end, bytes / 2)
    self.add(first)
  }

  var isComplete: Bool {
    self.all.nextOffset >= min(self.end, self.all.endOffset) || self.missingBytes <= 0 || .now > self.deadline
  }

  mutating func add(_ answer: Log_V2_ConsumeResponse) {
    self.all.records += answer.records
    (self.all.nextOffset, self.all.endOffset) = (answer.nextOffset, answer.endOffset)
    for record in answer.records { self.missingBytes -= record.contentBytes + Self.recordOverheadBytes }
  }
}

extension Log_V2_Record {
  /// The total size of its key, value and headers.
  package var contentBytes: Int {
    self.headers.reduce(self.key.count + self.value.count) { $0 + $1.name.utf8.count + $1.value.count }
  }
}
