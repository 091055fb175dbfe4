import ProgLogAPI

#if canImport(FoundationEssentials)
import FoundationEssentials
#else
import Foundation
#endif

/// Who sends, under which of its numberings. A server that has seen a stamp answers it again instead of appending again.
struct ProducerIdentity: Sendable, Hashable {
  /// Not 0, which stands for no producer.
  private(set) var id: UInt64
  private(set) var epoch: UInt16

  /// Topics take the numbers that Kafka's clients have: signed ones.
  init(id: UInt64 = .random(in: 1...UInt64(Int64.max)), epoch: UInt16 = 0) {
    self.id = id
    self.epoch = epoch
  }

  /// Begins a numbering anew, which ends the one before.
  var next: ProducerIdentity {
    self.epoch >= UInt16(Int16.max) ? ProducerIdentity() : ProducerIdentity(id: self.id, epoch: self.epoch + 1)
  }

  func message(sequence: UInt64) -> Log_V1_Producer {
    var message = Log_V1_Producer()
    message.id = self.id
    message.epoch = UInt32(self.epoch)
    message.sequence = sequence
    return message
  }
}

/// A request that appends records to the log, and their count.
struct LogAppendRequest: Sendable {
  private(set) var request = Log_V1_ProduceRequest()
  let records: Int

  /// One value goes as proglog's own field, which every server knows.
  init(_ values: [[UInt8]], by producer: ProducerIdentity, sequence: UInt64) {
    self.records = values.count
    if values.count == 1 {
      self.request.record.value = Data(values[0])
    } else {
      self.request.records = values.map { value in
        var record = Log_V1_Record()
        record.value = Data(value)
        return record
      }
    }
    self.request.producer = producer.message(sequence: sequence)
  }

  /// Propagates the batch's trace context to the server.
  mutating func tell(of span: CallSpan) { span.tell(with: &self.request) }

  /// - Throws: ``ProgLogError/protocolViolation(_:)``.
  static func offsets(in response: Log_V1_ProduceResponse, records: Int) throws(ProgLogError) -> Range<UInt64> {
    guard records == 1 || response.count == UInt32(records) else {
      throw ProgLogError.protocolViolation("it appended \(response.count) of \(records) records of a batch")
    }
    let (end, overflows) = response.offset.addingReportingOverflow(UInt64(records))
    guard !overflows else { throw ProgLogError.protocolViolation("it answered with offset \(response.offset)") }
    return response.offset..<end
  }
}
