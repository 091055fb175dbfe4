import ArgumentParser
import GroupProtocols
import ProgLogClient

/// The value of `--config` for a group. The server knows the names and the values.
struct GroupSettingChange {
  static var help: ArgumentHelp {
    ArgumentHelp(
      "A setting as 'logctl groups settings NAME' lists them; the value 'default' resets it. Can be given several times.",
      valueName: "name=value")
  }

  let name: String
  /// nil: the default.
  let value: String?

  static func parse(_ argument: String) throws -> Self {
    guard let equals = argument.firstIndex(of: "=") else {
      throw ValidationError("write NAME=VALUE, such as \(GroupSetting.consumerSessionTimeout.rawValue)=10000")
    }
    let text = String(argument[equals...].dropFirst())
    return Self(name: String(argument[..<equals]), value: text == "default" ? nil : text)
  }

  static func edits(_ changes: [Self]) throws -> [String: String?] {
    var edits: [String: String?] = [:]
    for change in changes {
      guard edits.updateValue(change.value, forKey: change.name) == nil else {
        throw ValidationError("two options set \(change.name): keep one")
      }
    }
    return edits
  }
}

struct GroupsSettingsCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "settings", abstract: "Shows all settings of a consumer group or a queue.",
    discussion: """
      Those that begin with 'consumer.' are for Kafka's consumers with group.protocol=consumer, and the others for queues.

      Examples:
        logctl groups settings billing
      """)

  @Argument(help: ArgumentHelp("The group, which need not exist yet.", valueName: "name"), completion: .groups)
  var name: String

  @Option(help: "table: for people; json: one object per line.")
  var format = ListFormat.table

  @OptionGroup var connection: ConnectionOptions

  func run() async throws {
    try await self.connection.withClient { client in
      let rows = try await client.settings(ofGroup: self.name).map {
        [$0.name, $0.value, $0.isSet ? "group" : "default"]
      }
      try self.format.print(
        rows.map { ["name": $0[0], "value": $0[1], "source": $0[2]] },
        TextTable.text([["SETTING", "VALUE", "SOURCE"]] + rows.map { $0.map(GroupView.shown) }))
    }
  }
}

struct GroupsAlterCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "alter", abstract: "Changes settings of a group.",
    discussion: """
      Members of Kafka's classic protocol, of logctl and of Swift choose their own timeouts.

      Examples:
        logctl groups alter billing --config consumer.session.timeout.ms=10000
        logctl groups alter billing --config consumer.session.timeout.ms=default
      """)

  @Argument(help: ArgumentHelp("The group, which need not exist yet.", valueName: "name"), completion: .groups)
  var name: String

  @Option(name: .shortAndLong, help: GroupSettingChange.help, transform: { try GroupSettingChange.parse($0) })
  var config: [GroupSettingChange]

  @OptionGroup var connection: ConnectionOptions

  func validate() throws { _ = try GroupSettingChange.edits(self.config) }

  func run() async throws {
    try await self.connection.withClient { client in
      try await client.alterSettings(GroupSettingChange.edits(self.config), ofGroup: self.name)
      try Terminal.say("group \(self.name) is changed")
    }
  }
}
