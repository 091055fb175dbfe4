import ArgumentParser

/// A flag for every setting, made from their list, so that none is forgotten. The argument parser finds its options among a value's
/// children, and these are not properties but the mirror's.
struct SettingFlags: ParsableArguments, CustomReflectable {
  private(set) var settings = RawSettings()

  init() {}

  init(from decoder: any Decoder) throws {
    let container = try decoder.container(keyedBy: SettingKey.self)
    var flags: [SettingKey: String] = [:]
    for key in SettingKey.allCases {
      if let separator = key.setting.shape.separator {
        let texts = try container.decode(Option<[String]>.self, forKey: key).wrappedValue
        if !texts.isEmpty { flags[key] = texts.joined(separator: separator) }
      } else {
        flags[key] = try container.decode(Option<String?>.self, forKey: key).wrappedValue
      }
    }
    settings = RawSettings(flags: flags)
  }

  var customMirror: Mirror {
    let options: [Mirror.Child] = SettingKey.allCases.map { ($0.rawValue, Self.option($0)) }
    return Mirror(self, children: options)
  }

  private static func option(_ key: SettingKey) -> Any {
    let setting = key.setting
    let name = NameSpecification.customLong(key.rawValue)
    let help = ArgumentHelp(
      "\(setting.help)\(setting.defaultText.map { " (default: \($0))" } ?? "")", valueName: setting.placeholder)
    return switch setting.shape {
    case .value: Option<String?>(name: name, help: help)
    case .path: Option<String?>(name: name, help: help, completion: .file())
    case .toggle: Option<String?>(name: name, defaultAsFlag: "true", parsing: .next, help: help)
    case .list, .records: Option<[String]>(wrappedValue: [], name: name, help: help)
    }
  }
}

extension SettingKey: CodingKey {}
