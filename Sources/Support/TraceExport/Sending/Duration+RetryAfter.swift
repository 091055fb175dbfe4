import Glibc

extension Duration {
  /// HTTP's `Retry-After`: seconds, or a date such as `Sun, 06 Nov 1994 08:49:37 GMT` (RFC 9110 §10.2.3).
  ///
  /// - Parameter now: in seconds since 1970.
  init?(retryAfter text: String, now: Int) {
    guard let seconds = Int(text) ?? Self.secondsSince1970(text).map({ $0 - now }) else { return nil }
    self = .seconds(Swift.max(0, seconds))
  }

  private static func secondsSince1970(_ date: String) -> Int? {
    let months = ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"]
    let fields = date.split { $0 == " " || $0 == ":" }.map(String.init)
    guard fields.count == 8, fields[7] == "GMT", let month = months.firstIndex(of: fields[2]) else { return nil }
    let numbers = [1, 3, 4, 5, 6].compactMap { UInt16(fields[$0]).map(Int32.init) }
    guard numbers.count == 5 else { return nil }
    var time = tm()
    (time.tm_mday, time.tm_mon, time.tm_year) = (numbers[0], Int32(month), numbers[1] - 1900)
    (time.tm_hour, time.tm_min, time.tm_sec) = (numbers[2], numbers[3], numbers[4])
    return timegm(&time)
  }
}
