extension String {
  /// Returns nil unless the text is percent-encoded UTF-8.
  package init?(percentEncoded text: Substring) {
    var rest = text.utf8
    var bytes: [UInt8] = []
    func digit() -> UInt8? { rest.popFirst().flatMap { Character(Unicode.Scalar($0)).hexDigitValue }.map { UInt8($0) } }
    while var byte = rest.popFirst() {
      if byte == UInt8(ascii: "%") {
        guard let high = digit(), let low = digit() else { return nil }
        byte = high << 4 | low
      }
      bytes.append(byte)
    }
    self.init(validating: bytes, as: UTF8.self)
  }
}
