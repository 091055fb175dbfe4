import KafkaProtocol
import ProgLogClient

extension TopicSetting {
  static func table(_ settings: [TopicSetting]) -> String {
    let rows = settings.map { setting in
      [
        setting.name, setting.value + (setting.readable.map { " (\($0))" } ?? ""),
        setting.source.rawValue + (setting.hasEffect ? "" : ", no effect"),
      ]
    }
    return TextTable.text([["SETTING", "VALUE", "SOURCE"]] + rows)
  }

  /// The cluster's retention, from the settings of a topic that has none of its own.
  static func retention(in settings: [TopicSetting]) -> String {
    let limits = [(TopicConfig.Name.age, ""), (TopicConfig.Name.bytes, " shared")].compactMap { name, suffix in
      settings.first { $0.name == name && $0.source == .cluster }.map { ($0.readable ?? $0.value) + suffix }
    }
    return limits.isEmpty ? "for ever" : limits.joined(separator: ", ")
  }

  /// A time or a size with a unit; nil for other values.
  private var readable: String? {
    let isTime = self.name.hasSuffix(".ms")
    guard isTime || self.name.hasSuffix(".bytes"), let number = Int64(self.value) else { return nil }
    if number == -1 || number == .max { return "no limit" }
    guard number > 0 else { return nil }
    if isTime { return DurationText.text(.milliseconds(number)) }
    return number.isMultiple(of: 1 << 10) ? ByteCount.text(UInt64(number)) : ProduceProgress.size(Int(number))
  }
}

extension ConnectionOptions {
  func settings(of topic: String, among servers: ServerAccess) async throws -> [TopicSetting] {
    let leader = self.leader(among: servers)
    return try await leader { try await $0.settings(ofTopic: topic, at: $1) }
  }
}
