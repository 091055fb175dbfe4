import FuzzSupport
import GroupProtocols

extension FuzzTarget {
  /// A text as the value of each setting of a group.
  static let groupSetting = FuzzTarget(
    "group-setting", maximumBytes: 300,
    seeds: { ["by_duration:P1DT2H3M4.5S", "9223372036854775807", "30000", " True"].map { Array($0.utf8) } },
    run: { input in
      let text = String(decoding: input, as: UTF8.self)
      let accepted = GroupSetting.allCases.compactMap { try? GroupSettings().editing([$0.rawValue: text]) }
      for settings in accepted {
        let edits: [String: String?] = settings.written.mapValues { $0 }
        try require((try? GroupSettings().editing(edits)) != nil, "a stored value is refused")
      }
      return !accepted.isEmpty
    })
}
