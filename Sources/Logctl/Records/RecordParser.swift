import ProgLogClient

/// Makes a record of each piece of input, as the options of `produce` say.
///
/// It has a copy of the options, because each read of one goes through ArgumentParser's generic wrappers.
struct RecordParser: Sendable {
  let input: TopicProduceOptions.Input
  private let key: [UInt8]?
  private let keySeparator: KeySeparator?
  private let headers: [TopicRecord.Header]
  private let writesTombstones: Bool

  init(_ options: TopicProduceOptions) {
    self.input = options.input
    self.key = options.key.map { Array($0.utf8) }
    self.keySeparator = options.keySeparator
    self.headers = options.headers
    self.writesTombstones = options.tombstone
  }

  /// - Throws: ``InvalidRecordLine`` or ``KeySeparator/Missing``.
  func record(_ input: InputRecord) throws -> JSONTopicRecord {
    switch (self.input, self.keySeparator) {
    case (.text, nil):
      return JSONTopicRecord(TopicRecord(key: self.key, value: self.value(input.bytes), headers: self.headers))
    case (.text, let separator?):
      let (key, value) = try separator.split(input.bytes, number: input.place.line)
      // As for kcat, -Z also makes an empty key null.
      return JSONTopicRecord(TopicRecord(key: self.value(key), value: self.value(value), headers: self.headers))
    case (.json, _):
      do throws(InvalidRecordLine) {
        return try JSONTopicRecord(line: input.bytes, number: input.place.line)
      } catch var error {
        error.column = input.place.column
        throw error
      }
    }
  }

  private func value(_ bytes: [UInt8]) -> [UInt8]? { self.writesTombstones && bytes.isEmpty ? nil : bytes }
}
