import LogFormat
import NIOCore
import ReplicatedState

extension RecordBatch {
  /// One line for each change of a queue in this entry, or behind its batches. Partitions have the cluster's numbers.
  var queueLines: [String] {
    let payloads = kind == .queueChanges ? [payload] : changes.filter { $0.kind == .queueChanges }.map(\.payload)
    return payloads.flatMap { payload -> [String] in
      do {
        return try QueueChanges(decoding: payload).changes.flatMap { change in
          change.operation.lines.map { "group \(change.group.debugDescription): \($0)" }
        }
      } catch { return ["the changes cannot be decoded: \(error)"] }
    }
  }
}

extension QueueChange.Operation {
  fileprivate var lines: [String] {
    switch self {
    case .declare: return ["becomes a queue"]
    case .configure(_, let settings):
      let pairs = settings.map { "\($0.key)=\($0.value.debugDescription)" }.sorted()
      return ["has \(pairs.isEmpty ? "no settings" : pairs.joined(separator: " "))"]
    case .delete: return ["is no longer a queue"]
    case .forget(let partitions): return partitions.map { "forgets partition \($0.rawValue)" }
    case .start(let starts, _):
      return starts.sorted { $0.key < $1.key }.map { "partition \($0.key.rawValue) starts at \($0.value.rawValue)" }
    case .advance(let partition, let steps): return steps.map { "partition \(partition.rawValue) \($0.line)" }
    case .track(let tracked):
      return tracked.sorted { $0.key < $1.key }.map { partition, kept in
        "partition \(partition.rawValue) has skipped \(kept.skipped.text), and dead letters for \(kept.lettered.text)"
      }
    case .mark(let partition, let mark, let offsets):
      let what =
        switch mark {
        case .requeued: "requeued"
        case .skipped: "marked as skipped"
        case .lettersGone: "without dead letters"
        }
      return ["partition \(partition.rawValue) \(offsets.text) \(what)"]
    }
  }
}

extension OffsetSet {
  fileprivate var text: String {
    let parts = ranges.map { "\($0.lowerBound.rawValue) up to \($0.upperBound.rawValue)" }
    return isEmpty ? "no offsets" : "offsets " + parts.joined(separator: ", ")
  }
}

extension QueueStep {
  fileprivate var line: String {
    let range = "offsets \(offsets.lowerBound.rawValue) up to \(offsets.upperBound.rawValue)"
    switch outcome {
    case .finished(.accepted): return "\(range) accepted"
    case .finished(.deadLetter): return "\(range) dead-lettered"
    case .finished(.dropped): return "\(range) dropped"
    case .finished(.expired): return "\(range) expired"
    case .finished(.skipped): return "\(range) skipped"
    case .renewed(_, let milliseconds): return "\(range) renewed for \(milliseconds) ms"
    case .unfinished(let state) where state.holder != nil:
      return "\(range) locked for \(state.backoffMilliseconds) ms deliveries \(state.deliveries)"
    case .unfinished(let state):
      let backoff = state.backoffMilliseconds > 0 ? " backoff \(state.backoffMilliseconds) ms" : ""
      return "\(range) \(state.retirement == nil ? "unfinished" : "retired") deliveries \(state.deliveries)\(backoff)"
    }
  }
}
