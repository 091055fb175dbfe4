package import LogFormat

/// Why bytes are not a change of topics, or not the topics of a checkpoint.
package enum TopicFormatError: Error, Equatable, Sendable {
  // Input that a newer version writes.
  case unknownVersion(UInt8)
  case unknownChange(kind: UInt8)
  case unknownSetting(UInt8)
  case unknownFlags(UInt32, of: PartitionNumber)
  // Input that no version writes.
  case incomplete
  case trailingBytes(Int)
  case name(TopicNameError)
  case invalid(String)
}

extension TopicFormatError: CustomStringConvertible {
  package var description: String {
    switch self {
    case .unknownVersion(let version): Self.newer("format \(version) of topic changes")
    case .unknownChange(let kind): Self.newer("topic change \(kind)")
    case .unknownSetting(let number): Self.newer("topic setting \(number)")
    case .unknownFlags(let flags, let partition):
      Self.newer("flags 0x\(String(flags, radix: 16)) of partition number \(partition)")
    case .incomplete: "the encoding of topics ends too early"
    case .trailingBytes(let count): "\(count) bytes follow the encoding of topics"
    case .name(let error): "the encoding of topics is invalid: \(error)"
    case .invalid(let what): "the encoding of topics is invalid: \(what)"
    }
  }

  private static func newer(_ what: String) -> String {
    "\(what) is unknown to this version: a newer one wrote it, so upgrade this program"
  }
}
