/// A property that does not hold in a cell.
struct Violation: Hashable, CustomStringConvertible {
  enum Property: String {
    case refusal = "a refusal changes no byte"
    case undoing = "undoing the harm brings everything back"
    case rightRecords = "no record is served wrong"
    case newOffsets = "no offset is used again"
    case lastCopy = "no last copy is deleted"
    case verdict = "a tool succeeds only if a start serves everything"
    case systemError = "an error of the system is named, and is not taken for damage"
    case advice = "the advice ends with every sound record readable"
    case rows = "every kind of file has a row"
  }

  let property: Property
  /// The step, the record or the file that breaks it.
  let subject: String

  init(_ property: Property, _ subject: String) {
    self.property = property
    self.subject = subject
  }

  var description: String { "\(property.rawValue): \(subject)" }
}

/// A violation that no product could avoid. A cell must have exactly those that its limits name.
enum Limit: CaseIterable {
  /// A sole voter's directory, or its last segment together with `end`, is a sound older copy. No byte says that there
  /// were later records, so the tools succeed, and the voter gives their offsets to new records before any reading
  /// member can object.
  case putBack
  /// The next record must follow the last one that a cut keeps, and the repair prints its offset.
  case cut

  /// The sentence of docs/operating/disks.md that states the limit.
  var sentence: String {
    switch self {
    case .putBack:
      "A sole voter cannot tell that its directory, or its last segment and `end`, are older copies: "
        + "`logctl log verify` succeeds, and the lost offsets are reused."
    case .cut: "The lost offsets are then reused."
    }
  }

  func violations(in cell: Cell) -> [Violation] {
    switch self {
    case .putBack:
      guard cell.harm.isConsistentOlderCopy, cell.scene.members.harmsSoleVoter else { return [] }
      return [Violation(.verdict, "log verify"), Violation(.verdict, "log repair")]
        + cell.scene.placesSinceCopy.map { Violation(.newOffsets, "\($0)") }
    case .cut:
      return cell.cuts.filter { cell.scene.site.acknowledged[$0] != nil }.map { Violation(.newOffsets, "\($0)") }
    }
  }
}
