import ProgLogClient
import Schemas

/// Turns the value of a job into JSON, for `logctl queues work --decode`.
struct JobDecoder: Sendable {
  enum Input {
    case bytes([UInt8])
    case undecodable(reason: String)
    /// This is not the job's fault, so it must not use up the job's deliveries.
    case registryUnavailable
  }

  let registry: SchemaRegistry

  func input(for job: QueueJob) async -> Input {
    guard let value = job.value else { return .bytes([]) }
    let result = await PayloadDecoder.registry(self.registry).decode(
      value, subject: RecordPart.value.subject(of: job.topic), header: RecordPart.value.schemaHeader(of: job.record))
    return switch result {
    case .plain: .bytes(value)
    case .decoded(let decoded): .bytes(Array(decoded.json.text.utf8))
    case .undecodable(let reason): self.registry.problem == nil ? .undecodable(reason: reason) : .registryUnavailable
    }
  }
}
