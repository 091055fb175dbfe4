extension BinaryInteger {
  /// "1 topic", "2 topics".
  func counting(_ noun: String) -> String { "\(self) \(noun)\(self == 1 ? "" : "s")" }
}
