/// A number with its unit, as people write sizes and durations: `1.5GiB`, `10 GB`, `1_000`, each part of `1h30m`.
package struct Quantity: Equatable {
  /// All digits as one number, of which the last `decimals` stand behind the point.
  var digits: Int128
  var decimals: Int
  var unit: String

  /// So many cannot overflow when they are multiplied by the largest unit.
  private static let maximumDigits = 20

  /// In parts of a unit that has `size` of them; what is less than one is cut off.
  func count(_ size: Int) -> Int128 {
    (0..<decimals).reduce(digits * Int128(size)) { value, _ in value / 10 }
  }

  /// - Returns: nil for a text that is anything else.
  static func all(in text: String) -> [Quantity]? {
    var quantities: [Quantity] = []
    var rest = text[...]
    while !rest.isEmpty {
      let number = rest.prefix { $0.isASCII && ($0.isNumber || $0 == "." || $0 == "_") }
      rest = rest[number.endIndex...].drop { $0 == " " }
      let unit = rest.prefix(while: \.isLetter)
      rest = rest[unit.endIndex...].drop { $0 == " " }
      guard let quantity = Quantity(number, unit: unit) else { return nil }
      quantities.append(quantity)
    }
    return quantities
  }

  private init?(_ number: Substring, unit: Substring) {
    let halves = number.split(separator: ".", omittingEmptySubsequences: false)
    // An underscore stands between digits.
    let groups = halves.flatMap { $0.split(separator: "_", omittingEmptySubsequences: false) }
    let digits = groups.joined()
    guard halves.count <= 2, groups.allSatisfy({ !$0.isEmpty }), digits.count <= Self.maximumDigits,
      let value = Int128(digits)
    else { return nil }
    self.digits = value
    decimals = halves.count == 2 ? halves[1].count { $0 != "_" } : 0
    self.unit = String(unit)
  }
}

extension Quantity {
  /// By their names in lower case. IEC 80000-13: kB is 1000 bytes, KiB 1024; `Gi` and `G` are Kubernetes' ways to write them.
  private static let sizes: [String: Int] = {
    var sizes = ["": 1, "b": 1]
    for (power, letter) in ["k", "m", "g", "t", "p"].enumerated() {
      let (decimal, binary) = ((0...power).reduce(1) { value, _ in value * 1000 }, 1 << (10 * (power + 1)))
      sizes.merge(["\(letter)": decimal, "\(letter)b": decimal, "\(letter)i": binary, "\(letter)ib": binary]) { $1 }
    }
    return sizes
  }()

  package static func bytes(_ text: String) throws(UnusableValue) -> Int128 {
    guard let quantities = all(in: text), let quantity = quantities.first, quantities.count == 1,
      let size = sizes[quantity.unit.lowercased()]
    else {
      throw UnusableValue(
        "\"\(text)\" is not a valid size", allowed: "write bytes, or a number with KiB, MiB, GiB, KB, MB or GB")
    }
    if quantity.unit.count == 1, quantity.unit != "b", quantity.unit == quantity.unit.lowercased() {
      let name = quantity.unit.uppercased()
      throw UnusableValue(
        "\"\(text)\" is one size to Docker and another to Kubernetes",
        allowed: "write \(name)iB for a power of 1024, or \(name)B for a power of 1000")
    }
    return try quantity.checked(size, text, "a byte")
  }

  private static let milliseconds = [
    "ms": 1, "s": 1000, "sec": 1000, "m": 60_000, "min": 60_000, "h": 3_600_000, "d": 86_400_000, "w": 604_800_000,
  ]
  /// A million days, in milliseconds.
  private static let longest = Int128(1_000_000 * 86_400_000)

  package static func duration(_ text: String) throws(UnusableValue) -> Duration {
    let allowed = "write a number with ms, s, m, h or d, such as 10s or 1h30m"
    if text == "0" { return .zero }
    guard let quantities = all(in: text), !quantities.isEmpty else {
      throw UnusableValue("\"\(text)\" is not a valid duration", allowed: allowed)
    }
    var total: Int128 = 0
    for quantity in quantities {
      guard let size = milliseconds[quantity.unit] else {
        throw UnusableValue(
          "\"\(text)\" is not a valid duration\(quantity.unit.isEmpty ? " without a unit" : "")", allowed: allowed)
      }
      total += try quantity.checked(size, text, "a millisecond")
    }
    guard total <= longest else {
      throw UnusableValue("\(text) is out of range", allowed: "use at most a million days")
    }
    return .milliseconds(Int64(total))
  }

  /// Refuses a nonzero value that rounds to zero, which often means "unlimited". It also refuses decimals in the
  /// smallest unit, because `1.000` may mean a thousand.
  private func checked(_ size: Int, _ text: String, _ least: String) throws(UnusableValue) -> Int128 {
    let count = count(size)
    guard size > 1 || decimals == 0, count > 0 || digits == 0 else {
      throw UnusableValue("\"\(text)\" has a fraction of \(least)", allowed: "write a whole number")
    }
    return count
  }

  /// With the unit that leaves the smallest whole number: `10GB` is no `9765625KiB`.
  package static func text(bytes: Int) -> String {
    let units = [
      (1 << 40, "TiB"), (1_000_000_000_000, "TB"), (1 << 30, "GiB"), (1_000_000_000, "GB"), (1 << 20, "MiB"),
      (1_000_000, "MB"), (1 << 10, "KiB"), (1000, "KB"),
    ]
    guard bytes > 0, let (size, name) = units.first(where: { bytes.isMultiple(of: $0.0) }) else { return "\(bytes)" }
    return "\(bytes / size)\(name)"
  }

  /// With the largest unit that needs no point.
  package static func text(duration: Duration) -> String {
    let milliseconds = Int(duration / .milliseconds(1))
    let units = [(86_400_000, "d"), (3_600_000, "h"), (60_000, "m"), (1000, "s")]
    guard let (size, name) = units.first(where: { milliseconds.isMultiple(of: $0.0) && milliseconds > 0 }) else {
      return milliseconds == 0 ? "0s" : "\(milliseconds)ms"
    }
    return "\(milliseconds / size)\(name)"
  }
}
