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
  private static let fractionDigits = 9

  init?(_ text: String) {
    let fraction = text.utf8.drop { $0 != UInt8(ascii: ".") }.dropFirst().prefix(while: \.isDigit)
    guard fraction.dropFirst(Self.fractionDigits).allSatisfy({ $0 == UInt8(ascii: "0") }) else { return nil }
    // SwiftProtobuf refuses offsets from 14 hours, so it gets the time without one.
    let zone = text.suffix("+00:00".count)
    let offset = Self.seconds(inOffset: zone)
    let local = offset == nil ? text : "\(text[..<zone.startIndex])Z"
    guard let timestamp = try? Google_Protobuf_Timestamp(jsonString: ExactJSON.string(local).text) else { return nil }
    self.init(seconds: timestamp.seconds - (offset ?? 0), nanoseconds: timestamp.nanos)
    if offset != nil, self.text == nil { return nil }
  }

  private static func seconds(inOffset zone: Substring) -> Int64? {
    let parts = zone.dropFirst().split(separator: ":").filter { $0.utf8.count(where: \.isDigit) == 2 }
    guard zone.first == "+" || zone.first == "-", parts.count == 2, let hours = Int64(parts[0]), hours < 24,
      let minutes = Int64(parts[1]), minutes < 60
    else { return nil }
    return (hours * 60 + minutes) * (zone.first == "-" ? -60 : 60)
  }
}
