package import LogFormat
import NIOCore
package import ReplicaInterface
import ReplicatedState

/// Where a consumer wants to begin.
package enum StartPosition: Hashable, Sendable {
  case earliest
  case latest
  /// At the first record that was appended at that time or later.
  case time(Timestamp)
}

package struct FoundOffset: Sendable {
  package var offset: Offset
  package var extent: LogExtent
}

extension Partition {
  /// The end is only given when it is not behind what was acknowledged before the call.
  package func findOffset(_ position: StartPosition, completion: @escaping (Result<FoundOffset, BrokerError>) -> Void) {
    let confirmation = Confirmation(log: log)
    let topic = log.topics?.topic(of: number)?.name.rawValue ?? ""
    func answer(_ choose: (LogExtent) -> Offset) {
      completion(
        extent.map { .success(FoundOffset(offset: choose($0), extent: $0)) }
          ?? .failure(confirmation.refusal(ofDeleted: topic)))
    }
    func whenConfirmed(_ next: @escaping () -> Void) {
      confirmEnd { if case .failure(let error) = $0 { completion(.failure(.unconfirmed(error))) } else { next() } }
    }
    func search(for time: Timestamp, isConfirmed: Bool) {
      offset(at: time).assumeIsolated().whenComplete { result in
        switch result {
        // A record of that time or later may be on its way here.
        case .success(let offset) where offset == extent?.end && !isConfirmed:
          whenConfirmed { search(for: time, isConfirmed: true) }
        case .success(let offset): answer { _ in offset }
        case .failure(let error): completion(.failure(.timeNotFound(error)))
        }
      }
    }
    let isFresh = confirmation.isNeedless(ifServed: true)
    switch position {
    case .earliest where isFresh: answer(\.start)
    case .earliest: whenConfirmed { answer(\.start) }
    case .latest: whenConfirmed { answer(\.end) }
    case .time(let time) where isFresh: search(for: time, isConfirmed: false)
    case .time(let time): whenConfirmed { search(for: time, isConfirmed: true) }
    }
  }
}
