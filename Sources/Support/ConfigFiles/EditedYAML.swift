import Basics
package import Yams

/// YAML that people edit, read for its text: no value is taken for a number or a date.
package enum EditedYAML {
  package struct Problem: Error {
    /// Counted from 1; nil: of the file as a whole.
    package var line: Int?
    package var text: String
    /// nil: to write what belongs into the file.
    package var remedy: String?
  }

  /// - Returns: nil for a text without anything but comments.
  package static func root(of text: String) throws(Problem) -> Node? {
    do { try YAMLLimits.check(text) } catch {
      throw Problem(line: error.line, text: error.problem, remedy: error.remedy)
    }
    let root: Node?
    do { root = try Yams.compose(yaml: text) } catch { throw Problem(error, in: text) }
    guard let root else { return nil }
    try check(root)
    return root
  }

  /// No blank is to be a part of a name, or of a value, that nobody can see.
  private static func check(_ node: Node) throws(Problem) {
    switch node {
    case .scalar(let scalar):
      guard let character = MisleadingCharacter(in: scalar.string) else { return }
      throw Problem(character, line: (node.mark?.line ?? 1) + character.line - 1)
    case .sequence(let items): for item in items { try check(item) }
    case .mapping(let mapping):
      for (key, value) in mapping {
        try check(key)
        try check(value)
      }
    case .alias: break
    }
  }
}

extension EditedYAML.Problem {
  fileprivate init(_ character: MisleadingCharacter, line: Int) {
    self.init(line: line, text: "it contains \(character)", remedy: "delete it, or retype the line")
  }

  fileprivate init(_ error: any Error, in text: String) {
    switch error {
    case YamlError.scanner(let context, let problem, let mark, _),
      YamlError.parser(let context, let problem, let mark, _),
      YamlError.composer(let context, let problem, let mark, _):
      self.init("\(context.map { "\($0.text) " } ?? "")\(problem)", line: mark.line, in: text)
    case YamlError.reader(let problem, let offset, _, _):
      self.init(problem, line: text.prefix(offset ?? 0).count(where: \.isNewline) + 1, in: text)
    case YamlError.duplicatedKeysInMapping(let names, let context):
      self.init(line: context.mark.line, text: "\(names.sorted().joined(separator: ", ")) appears more than once")
    default: self.init(line: nil, text: "this is not valid YAML")
    }
  }

  /// Looks for the cause of a parse error in the line that the parser names, and in the line before.
  private init(_ problem: String, line: Int, in text: String) {
    let lines = text.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline)
    for number in [line - 1, line] where lines.indices.contains(number - 1) {
      let text = lines[number - 1]
      if let character = MisleadingCharacter(in: text) {
        self.init(character, line: number)
        return
      }
      if text.prefix(while: \.isWhitespace).contains("\t") {
        self.init(line: number, text: "it starts with a tab", remedy: "indent it with spaces")
        return
      }
    }
    self.init(line: line, text: "this is not valid YAML: \(problem)")
  }
}

extension Node {
  /// As behind a key with nothing after it.
  package var isNothing: Bool {
    guard let scalar, scalar.style == .plain else { return false }
    return ["", "~", "null", "Null", "NULL"].contains(scalar.string)
  }
}
