import ProgLogClient

/// A record of a topic in a line of JSON. What is printed can be read again.
struct JSONTopicRecord {
  var record: TopicRecord
  /// Where the record was read.
  var topic: String?
  var partition: Int?
  var offset: UInt64?

  init(_ record: TopicRecord) {
    self.record = record
  }

  init(_ record: ConsumedRecord) {
    self.record = record.record
    self.topic = record.topic
    self.partition = record.partition
    self.offset = record.offset
  }

  /// Appends the line, with the fields in the order of their names.
  ///
  /// - Parameter added: further fields, each after a comma.
  func append(to output: inout [UInt8], adding added: String = "") {
    output += "{".utf8
    if !self.record.headers.isEmpty {
      output += #""headers":["#.utf8
      for (index, header) in self.record.headers.enumerated() {
        output += (index == 0 ? #"{"name":"# : #",{"name":"#).utf8
        output.appendJSON(header.name)
        output += ",".utf8
        output.appendJSONField("value", header.value)
        output += "}".utf8
      }
      output += "],".utf8
    }
    if let key = self.record.key {
      output.appendJSONField("key", key)
      output += ",".utf8
    }
    if let offset = self.offset { output.appendJSONField("offset", number: offset) }
    if let partition = self.partition { output.appendJSONField("partition", number: partition) }
    if let time = self.record.timestampMilliseconds { output.appendJSONField("timestamp_milliseconds", number: time) }
    if let topic = self.topic {
      output += #""topic":"#.utf8
      output.appendJSON(topic)
      output += ",".utf8
    }
    output.appendJSONField("value", self.record.value)
    output += added.utf8
    output += "}\n".utf8
  }
}
