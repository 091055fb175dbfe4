/// Something in a model or policy file that cannot be used: where, what is wrong, and what to write instead.
package struct PolicyError: Error, Equatable, CustomStringConvertible {
  package let file: String
  /// Counted from 1; nil for the file as a whole.
  package let line: Int?
  /// In characters, counted from 1; nil for the line as a whole.
  package let column: Int?
  package let problem: String
  package let advice: String

  package init(file: String, line: Int? = nil, column: Int? = nil, problem: String, advice: String) {
    self.file = file
    self.line = line
    self.column = column
    self.problem = problem
    self.advice = advice
  }

  package var description: String {
    let place = [file, line.map { "\($0)" }, column.map { "\($0)" }].compactMap { $0 }.joined(separator: ":")
    return "\(place): \(problem); \(advice)"
  }
}

/// Something in a model or policy file that is read, and that probably does not do what its author believes. It goes to
/// the server's log and to whoever checks the files.
///
/// Warnings of the same kind are merged, so a file with a thousand such lines produces one log line.
package struct PolicyWarning: Sendable, Equatable, CustomStringConvertible {
  /// The first such place, what is odd there, and what to write instead.
  package let first: PolicyError
  /// How many more there are.
  package fileprivate(set) var others = 0

  package var description: String {
    switch others {
    case 0: "\(first)"
    case 1: "\(first) (and one more like it)"
    default: "\(first) (and \(others) more like it)"
    }
  }
}

/// Warnings by their kind, in the order in which the kinds were met.
struct PolicyWarnings: Sendable {
  enum Kind: Sendable, Equatable {
    case unusedField
    case blankBeforeComma
    case literalName
    case repeatedLine
    /// Each cause has its own remedy.
    case neverAsked(RuleMiss)
    case unknownDeniedAction
    case textAfterStar
    case roleWithoutEffect
  }

  private var kinds: [Kind] = []
  private(set) var all: [PolicyWarning] = []

  mutating func add(_ kind: Kind, _ place: PolicyError) {
    if let known = kinds.firstIndex(of: kind) {
      all[known].others += 1
    } else {
      kinds.append(kind)
      all.append(PolicyWarning(first: place))
    }
  }
}

/// The part of a line that keeps it from matching.
enum RuleMiss: Equatable {
  case subject
  case object
  case action
  /// The matcher fails for this line whatever the request is.
  case everything
}
