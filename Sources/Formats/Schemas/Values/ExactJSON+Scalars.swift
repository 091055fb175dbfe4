import FoundationEssentials

/// The spellings that Avro and Protobuf share.
extension ExactJSON {
  init(integer: some BinaryInteger) { self = .number(String(integer)) }

  init(real: some BinaryFloatingPoint & LosslessStringConvertible) {
    self = real.isFinite ? .number(real.description) : .string(real.isNaN ? "NaN" : real < 0 ? "-Infinity" : "Infinity")
  }

  init(bytes: ArraySlice<UInt8>) { self = .string(Data(bytes).base64EncodedString()) }

  /// Takes digits in quotes too, which is how 64 bits get through JavaScript.
  func asInteger<Number: FixedWidthInteger>(_ type: Number.Type) throws -> Number {
    if let text = scalarText {
      if let number = Number(text) { return number }
      if let whole = ExactDecimal(text)?.rescaled(to: 0), let number = Number(whole.text) { return number }
    }
    throw SchemaError(expected: "a whole number from \(Number.min) to \(Number.max)", found: self)
  }

  func asReal<Number: BinaryFloatingPoint & LosslessStringConvertible>(_ type: Number.Type) throws -> Number {
    guard let text = scalarText, let number = Number(text), number.isFinite || self == ExactJSON(real: number) else {
      throw SchemaError(expected: "a number that fits \(MemoryLayout<Number>.size * 8) bits", found: self)
    }
    // Most fractions have no exact binary form, but a whole number is often an ID or an amount.
    let isWhole = text.utf8.allSatisfy { $0.isDigit || $0 == UInt8(ascii: "-") }
    if isWhole || number.isZero, !ExactJSON.number(text).survives(as: type) {
      throw SchemaError("\(text.prefix(60)) would be rounded to \(number)")
    }
    return number
  }

  /// Whether this is a number that has the same value when it is read back.
  func survives<Number: BinaryFloatingPoint & LosslessStringConvertible>(as type: Number.Type) -> Bool {
    guard case .number(let text) = self, let number = Number(text), number.isFinite else { return false }
    if JSONNumber(text: number.description) == JSONNumber(text: text) { return true }
    return Int128(text).map { Int128(exactly: number) == $0 } ?? false
  }

  func asBool() throws -> Bool {
    guard case .bool(let value) = self else { throw SchemaError(expected: "true or false", found: self) }
    return value
  }

  func asString() throws -> String {
    guard let string else { throw SchemaError(expected: "a string", found: self) }
    return string
  }

  func asArray() throws -> [ExactJSON] {
    guard let elements else { throw SchemaError(expected: "an array", found: self) }
    return elements
  }

  func asObject() throws -> [Member] {
    guard let members else { throw SchemaError(expected: "an object", found: self) }
    return members
  }

  /// Takes either alphabet of base64, with or without padding.
  func asBytes() throws -> [UInt8] {
    var letters = try asString().utf8.map { (letter: UInt8) -> UInt8 in
      letter == UInt8(ascii: "-") ? UInt8(ascii: "+") : letter == UInt8(ascii: "_") ? UInt8(ascii: "/") : letter
    }
    while letters.count % 4 != 0 { letters.append(UInt8(ascii: "=")) }
    guard let data = Data(base64Encoded: Data(letters)) else {
      throw SchemaError(expected: "bytes in base64", found: self)
    }
    return Array(data)
  }
}
