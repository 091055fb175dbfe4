extension Timestamp {
  /// A moment as RFC 3339 §5.6 writes it: `2026-11-21T15:04:05.25+02:00`. Letters may be small and the T a space, which a query may
  /// have as a plus; the offset may lack its colon or its minutes. Digits beyond microseconds are dropped.
  /// Foundation's parser is no substitute: it takes February 30 and trailing text, and refuses small letters.
  package init?(rfc3339 text: some StringProtocol) {
    var reader = FieldReader(text)
    guard let year = reader.number(digits: 4), reader.take("-"),
      let month = reader.number(digits: 2, in: 1...12), reader.take("-"),
      let day = reader.number(digits: 2, in: 1...Self.days(in: month, of: year)), reader.take("Tt +"),
      let hour = reader.number(digits: 2, in: 0...23), reader.take(":"),
      let minute = reader.number(digits: 2, in: 0...59), reader.take(":"),
      // With leap seconds.
      let second = reader.number(digits: 2, in: 0...60),
      let fraction = reader.microseconds(), let offset = reader.offsetMinutes(), reader.isAtEnd
    else { return nil }
    let days = Self.daysSince1970(year, month, day)
    let seconds = ((days * 24 + hour) * 60 + minute - offset) * 60 + second
    self.init(microseconds: Int64(seconds) * 1_000_000 + Int64(fraction))
  }

  private static func days(in month: Int, of year: Int) -> Int {
    switch month {
    case 2: year % 4 == 0 && (year % 100 != 0 || year % 400 == 0) ? 29 : 28
    case 4, 6, 9, 11: 30
    default: 31
    }
  }

  /// Converts a Gregorian date from the year 0 on. Years start in March here, so that a leap day is a year's last day.
  private static func daysSince1970(_ year: Int, _ month: Int, _ day: Int) -> Int {
    let year = month > 2 ? year : year - 1
    let monthFromMarch = (month + 9) % 12
    let leapDays = (year + 400) / 4 - (year + 400) / 100 + (year + 400) / 400 - 97
    return year * 365 + leapDays + (153 * monthFromMarch + 2) / 5 + day - 1 - 719_468
  }
}

/// Takes a text of fixed fields apart, from its beginning.
private struct FieldReader {
  private var rest: ArraySlice<UInt8>

  init(_ text: some StringProtocol) { rest = Array(text.utf8)[...] }

  var isAtEnd: Bool { rest.isEmpty }

  /// Whether one of these characters was next, which is then behind us.
  mutating func take(_ characters: String) -> Bool {
    guard let next = rest.first, characters.utf8.contains(next) else { return false }
    rest.removeFirst()
    return true
  }

  mutating func number(digits: Int, in range: ClosedRange<Int> = 0...9999) -> Int? {
    let field = rest.prefix(digits)
    guard field.count == digits, field.allSatisfy(Self.isDigit) else { return nil }
    rest = rest.dropFirst(digits)
    let number = Self.number(field)
    return range.contains(number) ? number : nil
  }

  /// 0 where there is no fraction.
  mutating func microseconds() -> Int? {
    guard take(".") else { return 0 }
    let digits = rest.prefix(while: Self.isDigit)
    guard !digits.isEmpty else { return nil }
    rest = rest.dropFirst(digits.count)
    return Self.number(digits.prefix(6) + Array(repeating: UInt8(ascii: "0"), count: max(0, 6 - digits.count)))
  }

  /// How far local time is ahead.
  mutating func offsetMinutes() -> Int? {
    if take("Zz") { return 0 }
    let sign = rest.first == UInt8(ascii: "-") ? -1 : 1
    guard take("+-"), let hours = number(digits: 2, in: 0...23) else { return nil }
    if isAtEnd { return sign * hours * 60 }
    _ = take(":")
    return number(digits: 2, in: 0...59).map { sign * (hours * 60 + $0) }
  }

  private static func isDigit(_ byte: UInt8) -> Bool { (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(byte) }

  private static func number(_ digits: some Sequence<UInt8>) -> Int {
    digits.reduce(0) { $0 * 10 + Int($1 - UInt8(ascii: "0")) }
  }
}
