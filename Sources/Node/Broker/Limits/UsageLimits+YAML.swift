import Basics
package import ConfigFiles
import LogFormat
import ReplicatedState
import Yams

extension UsageLimits {
  /// In bytes.
  package static let maximumFileBytes = 256 << 10
  /// The maximum number of users and patterns together.
  private static let maximumEntries = 2048

  private enum Part: String, CaseIterable {
    case users
    case topics
  }

  private enum Key: String, CaseIterable {
    case produceRate = "produce-rate"
    case consumeRate = "consume-rate"
    case partitions
    case keptBytes = "kept-bytes"
  }

  private static let shape = #"write "topics:" or "users:", and below it lines such as "shop.*: {produce-rate: 10MiB}""#

  /// Reads what is in a file, in whichever encoding it was saved:
  ///
  ///     topics:
  ///       shop.*: {produce-rate: 10MiB, consume-rate: 50MiB, partitions: 100, kept-bytes: 20GiB}
  ///     users:
  ///       shop/till: {produce-rate: 1MiB}
  package init(bytes: [UInt8]) throws(EditedFileError) {
    let yaml: String
    do { yaml = try EditedText(decoding: bytes).text } catch { throw EditedFileError(description: "\(error)") }
    // An empty file is refused, as it may still be being written. For no limits, write `topics:` and nothing below.
    var parts: [Part: [String: Limit]] = [:]
    for (name, value) in try EditedYAML.mapping(of: yaml, shape: Self.shape) {
      guard let part = name.scalar.flatMap({ Part(rawValue: $0.string) }) else {
        throw EditedFileError(
          at: name, "there is no \"\(name.scalar?.string ?? "")\" here",
          "use \(Part.allCases.map(\.rawValue).joined(separator: " and "))")
      }
      parts[part] = try Self.limits(value, of: part)
    }
    let count = parts.values.reduce(0) { $0 + $1.count }
    guard count <= Self.maximumEntries else {
      throw EditedFileError(
        description: "it has \(count) limits, and at most \(Self.maximumEntries) are possible; use patterns")
    }
    self.init(users: parts[.users] ?? [:], topics: parts[.topics] ?? [:])
  }

  private static func limits(_ node: Node, of part: Part) throws(EditedFileError) -> [String: Limit] {
    if node.isNothing { return [:] }
    guard case .mapping(let mapping) = node else { throw EditedFileError(at: node, "this is not a mapping", shape) }
    var limits: [String: Limit] = [:]
    for (name, value) in mapping {
      let text = name.scalar?.string ?? ""
      if part == .topics { try checkPattern(text, at: name) }
      guard !text.isEmpty else { throw EditedFileError(at: name, "a user has no name", shape) }
      limits[text] = try limit(value, of: part)
    }
    return limits
  }

  private static func checkPattern(_ text: String, at node: Node) throws(EditedFileError) {
    let name = text.hasSuffix("*") ? String(text.dropLast()) : text
    if text == "*" { return }
    do throws(TopicNameError) { _ = try TopicName(name) } catch {
      throw EditedFileError(at: node, "\(error)", "write a topic's name, or a prefix followed by *")
    }
  }

  private static func limit(_ node: Node, of part: Part) throws(EditedFileError) -> Limit {
    guard case .mapping(let mapping) = node else { throw EditedFileError(at: node, "this is not a mapping", shape) }
    var limit = Limit()
    // A tag and no key: earlier releases ignore a tag, and refuse the whole file for a key that they do not know.
    limit.isSeparate = mapping.tag.rawValue == "!separate"
    for (name, value) in mapping {
      let text = name.scalar?.string ?? ""
      let keys = Key.allCases.filter { part == .topics || $0 == .produceRate || $0 == .consumeRate }
      guard let key = keys.first(where: { $0.rawValue == text }) else {
        let isOfTopics = Key(rawValue: text) != nil
        throw EditedFileError(
          at: name, isOfTopics ? "\(text) is a limit of topics, not of users" : "there is no limit \"\(text)\"",
          "use \(keys.map(\.rawValue).joined(separator: ", "))")
      }
      let number = try Self.number(value, of: key)
      switch key {
      case .produceRate: limit.produceRate = number
      case .consumeRate: limit.consumeRate = number
      case .partitions: limit.partitions = number
      case .keptBytes: limit.keptBytes = UInt64(number)
      }
    }
    return limit
  }

  private static func number(_ node: Node, of key: Key) throws(EditedFileError) -> Int {
    let text = node.scalar?.string ?? ""
    if key == .partitions {
      guard let number = Int(text), number >= 0 else {
        throw EditedFileError(at: node, "\"\(text)\" is not a number of partitions", "write a whole number")
      }
      return number
    }
    let bytes: Int128
    do throws(UnusableValue) { bytes = try Quantity.bytes(text) } catch {
      throw EditedFileError(at: node, error.problem, error.allowed)
    }
    // A rate of 0 would let nothing through for ever; rules say that better.
    guard let number = Int(exactly: bytes), number > 0 else {
      throw EditedFileError(at: node, "\"\(text)\" is out of range", "write a size such as 10MiB")
    }
    return number
  }
}
