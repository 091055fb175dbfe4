import CYaml

/// Bounds a YAML document as it is with its aliases replaced.
///
/// Aliases of aliases let a few hundred bytes stand for billions of values. Yams already visits them while it parses, when it compares
/// keys, so the check reads the events of libyaml, which comes with Yams.
package enum YAMLLimits {
  /// It never quotes the document, which may have passwords.
  package struct Exceeded: Error, CustomStringConvertible {
    /// Counted from 1.
    package var line: Int
    package var problem: String
    package var remedy: String

    package var description: String { "line \(line): \(problem); \(remedy)" }
  }

  private struct Size {
    var bytes = valueBytes
    var levels = 0
  }

  /// Enough for a thousand aliases of a certificate.
  private static let maximumRepeatedBytes = 4 << 20
  /// Each value counts this much beside its text, so that empty ones are bounded too.
  private static let valueBytes = 32
  /// Readers recurse into each level. Our files have fewer than ten.
  private static let maximumLevels = 64

  /// Call it before Yams gets the text. It stops at a syntax error, which Yams then reports.
  package static func check(_ text: String) throws(Exceeded) {
    var anchors: [String: Size] = [:]
    var open: [(anchor: String?, size: Size)] = []
    var repeatedBytes = 0
    for (event, line) in events(of: text) {
      let value: (anchor: String?, size: Size)
      switch event {
      case .start(let anchor):
        open.append((anchor, Size(levels: 1)))
        continue
      case .end: value = open.popLast() ?? (nil, Size())
      case .scalar(let anchor, let bytes): value = (anchor, Size(bytes: valueBytes + bytes))
      case .alias(let anchor):
        value = (nil, anchor.flatMap { anchors[$0] } ?? Size())
        repeatedBytes += value.size.bytes
      }
      guard repeatedBytes <= maximumRepeatedBytes else {
        throw Exceeded(
          line: line, problem: "aliases repeat more than \(maximumRepeatedBytes >> 20) MiB", remedy: "use fewer aliases"
        )
      }
      guard open.count + value.size.levels <= maximumLevels else {
        throw Exceeded(line: line, problem: "there are more than \(maximumLevels) levels", remedy: "nest fewer values")
      }
      if let anchor = value.anchor { anchors[anchor] = value.size }
      guard let parent = open.indices.last else { continue }
      open[parent].size.bytes += value.size.bytes
      open[parent].size.levels = max(open[parent].size.levels, value.size.levels + 1)
    }
  }

  private enum Event {
    /// A list or a mapping begins.
    case start(anchor: String?)
    case end
    case scalar(anchor: String?, bytes: Int)
    case alias(anchor: String?)

    init?(_ event: yaml_event_t) {
      func name(_ anchor: UnsafeMutablePointer<UInt8>?) -> String? { anchor.map { String(cString: $0) } }
      switch event.type {
      case YAML_SEQUENCE_START_EVENT: self = .start(anchor: name(event.data.sequence_start.anchor))
      case YAML_MAPPING_START_EVENT: self = .start(anchor: name(event.data.mapping_start.anchor))
      case YAML_SEQUENCE_END_EVENT, YAML_MAPPING_END_EVENT: self = .end
      case YAML_SCALAR_EVENT: self = .scalar(anchor: name(event.data.scalar.anchor), bytes: event.data.scalar.length)
      case YAML_ALIAS_EVENT: self = .alias(anchor: name(event.data.alias.anchor))
      default: return nil
      }
    }
  }

  private static func events(of text: String) -> [(Event, line: Int)] {
    // The parser keeps pointers to itself and to the text.
    let parser = UnsafeMutablePointer<yaml_parser_t>.allocate(capacity: 1)
    yaml_parser_initialize(parser)
    defer {
      yaml_parser_delete(parser)
      parser.deallocate()
    }
    return text.withCString(encodedAs: UTF8.self) { bytes in
      yaml_parser_set_encoding(parser, YAML_UTF8_ENCODING)
      yaml_parser_set_input_string(parser, bytes, text.utf8.count)
      var events: [(Event, line: Int)] = []
      var next = yaml_event_t()
      while yaml_parser_parse(parser, &next) == 1, next.type != YAML_NO_EVENT {
        if let event = Event(next) { events.append((event, next.start_mark.line + 1)) }
        yaml_event_delete(&next)
      }
      return events
    }
  }
}
