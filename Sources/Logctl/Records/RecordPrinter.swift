import ArgumentParser
import ProgLogClient

/// Prints records as they come.
struct RecordPrinter: Sendable {
  private let source: TopicOptions
  private let format: TopicRecordFormat
  /// nil: records are printed as they are.
  private let decoder: RecordDecoder?

  init(
    _ source: TopicOptions, _ format: RecordFormat, _ printing: TopicPrintOptions, _ schemas: SchemaOptions,
    _ connection: ConnectionOptions, _ client: ProgLogClient
  ) throws {
    self.source = source
    self.format = TopicRecordFormat(format: format, columns: printing.columns)
    let showsKeys = format == .json || printing.printed.contains(.key) || printing.keySeparator != nil
    self.decoder =
      source.topic == nil || format.isExact ? nil : try RecordDecoder(schemas, withKeys: showsKeys, connection, client)
  }

  func print(_ range: ReadRange, _ client: ProgLogClient) async throws {
    guard let topic = self.source.topic else {
      return try await self.print(range.records(client).batches, isLive: range.follow) { batch, output in
        for record in batch { try output.write { self.format.format.append(record, to: &$0) } }
      }
    }
    let records = try await range.records(of: topic, partition: self.source.partition, client)
    var decoder = self.decoder
    try await self.print(records.batches, isLive: range.follow) { batch, output in
      for record in batch {
        let decoded = decoder?.applies(to: record) == true ? try await decoder?.decode(record) : nil
        try output.write { self.format.append(record, decoded: decoded, to: &$0) }
      }
    }
    // The decoder has given the reasons.
    if decoder?.failures ?? 0 > 0 { throw ExitCode(FailureCode.other.rawValue) }
  }

  /// Asking for the next record lets the last one be committed, so each is delivered first.
  func print(_ consumer: GroupConsumer, of group: String) async throws {
    var decoder = self.decoder
    let output = ConfirmedOutput()
    for try await record in consumer {
      let decoded = decoder?.applies(to: record) == true ? try await decoder?.decode(record, group: group) : nil
      do { try await output.write(self.format.bytes(of: record, decoded: decoded)) } catch is OutputClosed {
        throw CommandFailure(
          "the output was closed, so group \(group) stays at partition \(record.partition), offset \(record.offset); "
            + "to read only some records, give --limit")
      }
    }
  }

  /// - Parameter isLive: each batch is written before the next one is asked for.
  private func print<Batch>(
    _ batches: some AsyncSequence<Batch, any Error>, isLive: Bool, _ write: (Batch, inout Output) async throws -> Void
  ) async throws {
    var output = Output(isLive: false)
    do {
      for try await batch in batches {
        try await write(batch, &output)
        if isLive { try output.flush() }
      }
    } catch let error as ProgLogError {
      // The records from before the failure are still useful.
      try output.flush()
      throw error
    }
    try output.flush()
  }
}
