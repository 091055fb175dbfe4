import ArgumentParser
import ProgLogClient

/// Times as people write them.
enum DurationText {
  private static let units: [(Character, Int64)] = [("d", 86_400), ("h", 3_600), ("m", 60), ("s", 1)]

  /// Reads a whole number and a unit.
  static func seconds(in text: some StringProtocol) -> Int64? {
    guard let unit = Self.units.first(where: { $0.0 == text.last }) else { return nil }
    return UInt32(digits: text.dropLast()).map { Int64($0) * unit.1 }
  }

  static func duration(argument: String) throws(ValidationError) -> Duration {
    guard let seconds = Self.seconds(in: argument), seconds > 0 else {
      throw ValidationError("'\(argument)' is not a time: write a number and d, h, m or s, such as 7d")
    }
    return .seconds(seconds)
  }

  /// With the largest unit that leaves a whole number.
  static func text(_ duration: Duration) -> String {
    let milliseconds = duration.wholeMilliseconds
    guard milliseconds < .max else { return "for ever" }
    guard let (unit, seconds) = Self.units.first(where: { milliseconds.isMultiple(of: $0.1 * 1_000) }) else {
      return "\(milliseconds)ms"
    }
    return "\(milliseconds / seconds / 1_000)\(unit)"
  }
}
