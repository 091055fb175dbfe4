extension String {
  /// Its beginning, in so many bytes of UTF-8 at most.
  package func cut(toBytes limit: Int) -> String {
    guard self.utf8.count > limit else { return self }
    var end = self.utf8.index(self.utf8.startIndex, offsetBy: limit)
    // Not in the middle of a scalar: the text must stay UTF-8.
    while end.samePosition(in: self.unicodeScalars) == nil {
      end = self.utf8.index(before: end)
    }
    return String(self.unicodeScalars[..<end])
  }
}
