import FoundationEssentials

/// A run of chosen cells, which print all that happens.
enum Rerun {
  private static let variable = "PROGLOG_DAMAGE_CELL"
  private static let chosen = ProcessInfo.processInfo.environment[variable]

  static var isOn: Bool { chosen != nil }

  static func includes(_ cell: String) -> Bool { chosen.map { cell.contains($0) } ?? true }

  static func show(_ text: @autoclosure () -> String) { if isOn { print(text()) } }

  static func command(for cell: String) -> String { "\(variable)='\(cell)' hack/quick test --filter DamageTests" }
}
