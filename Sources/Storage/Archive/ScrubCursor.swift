/// How far the slow reading of all objects has come.
struct ScrubCursor: Sendable {
  /// Counts through the bases, the pieces and the merged files, and begins again. When objects come or go, a few are skipped or
  /// read twice in that pass.
  var objectNumber: Int
  /// In a merged file, which is read in parts.
  var position: UInt64 = 0

  mutating func moveToNextObject() { (objectNumber, position) = (objectNumber + 1, 0) }
}
