import ArgumentParser
import FoundationEssentials
import Glibc
import LogFormat

/// A moment as a person writes it: RFC 3339, a day, or a time ago, such as `90m`.
struct PointInTime: Equatable {
  /// For the help of options.
  static let forms =
    "RFC 3339, a day such as 2026-11-21 (midnight, local time), or how long ago, such as 1h (s, m, h, d)"

  let date: Date

  /// - Parameter now: what a time ago counts from.
  init(argument: String, now: Date = Date()) throws(ValidationError) {
    guard let date = Self.ago(argument, now) ?? Self.day(argument) ?? Self.rfc3339(argument) else {
      throw ValidationError(
        "'\(argument)' is not a valid time: write 2026-11-21T15:04:05Z, a day such as 2026-11-21, or how long ago with "
          + "s, m, h or d, such as 90m")
    }
    self.date = date
  }

  /// `90m`, or `-90m`.
  private static func ago(_ text: String, _ now: Date) -> Date? {
    DurationText.seconds(in: text.trimmingPrefix("-")).map { now - TimeInterval($0) }
  }

  /// When a day begins where this program runs, as for `journalctl --since`.
  private static func day(_ text: String) -> Date? {
    guard Timestamp(rfc3339: "\(text)T00:00:00Z") != nil else { return nil }
    let parts = text.split(separator: "-").compactMap { Int32($0) }
    var time = tm()
    (time.tm_year, time.tm_mon, time.tm_mday) = (parts[0] - 1_900, parts[1] - 1, parts[2])
    // Whether that is summer time is for the time zone to say.
    time.tm_isdst = -1
    return Date(timeIntervalSince1970: TimeInterval(mktime(&time)))
  }

  /// RFC 3339 §5.6: all of the text, with letters in either case. A blank for the T is allowed there, and an offset without a colon
  /// is ISO 8601's.
  private static func rfc3339(_ text: String) -> Date? {
    let form = /[0-9-]{10}[Tt ][0-9:]{6}[0-5][0-9](?:[.][0-9]+)?(?:[Zz]|[+-][0-9]{2}:?[0-9]{2})/
    guard text.wholeMatch(of: form) != nil, let time = Timestamp(rfc3339: text) else { return nil }
    let (seconds, microseconds) = time.microseconds.quotientAndRemainder(dividingBy: 1_000_000)
    return Date(timeIntervalSince1970: TimeInterval(seconds)) + TimeInterval(microseconds) / 1e6
  }
}
