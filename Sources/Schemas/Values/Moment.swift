import SwiftProtobuf

/// A time as RFC 3339 writes it, to the nanosecond.
struct Moment {
  var seconds: Int64
  var nanoseconds: Int32

  /// In UTC; nil outside the years 1 to 9999.
  var text: String? {
    var timestamp = Google_Protobuf_Timestamp()
    timestamp.seconds = seconds
    timestamp.nanos = nanoseconds
    return (try? timestamp.jsonString()).map { String($0.dropFirst().dropLast()) }
  }
}

extension Moment {
  init?(_ text: String) {
    guard let timestamp = try? Google_Protobuf_Timestamp(jsonString: ExactJSON.string(text).text) else { return nil }
    self.init(seconds: timestamp.seconds, nanoseconds: timestamp.nanos)
  }
}
