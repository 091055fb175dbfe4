import Basics
import ConfigFiles
import Yams

/// The contents of `kafka-racks-file`. A pod's zone is known only after it is scheduled, which is too late for a setting.
struct MemberRacks: Sendable, Hashable {
  /// This is many times enough for a cluster's limit of 32 members.
  private static let maximumFileBytes = 64 << 10
  private static let shape = "write a line \"NAME: RACK\" for each member, or {} for none"

  /// The racks by the members' names.
  var members: [String: String] = [:]

  static func file(at path: String) -> EditedFile<MemberRacks> {
    EditedFile(path: path, maximumBytes: maximumFileBytes, otherwise: MemberRacks()) { bytes throws(EditedFileError) in
      try MemberRacks(bytes: bytes)
    }
  }
}

extension MemberRacks {
  init(bytes: [UInt8]) throws(EditedFileError) {
    let yaml: String
    do { yaml = try EditedText(decoding: bytes).text } catch { throw EditedFileError(description: "\(error)") }
    for (key, value) in try EditedYAML.mapping(of: yaml, shape: Self.shape) {
      guard let name = key.scalar?.string, let rack = value.scalar?.string,
        (1...KafkaSettings.maximumRackBytes).contains(rack.utf8.count)
      else {
        throw EditedFileError(at: key, "a rack is a name of 1 to \(KafkaSettings.maximumRackBytes) bytes", Self.shape)
      }
      members[name] = rack
    }
  }
}
