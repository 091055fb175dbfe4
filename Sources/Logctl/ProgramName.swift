/// The names under which this program has different commands.
enum ProgramName: Substring {
  case logctl
  case plugin = "kubectl-proglog"

  static let current = CommandLine.arguments.first?.split(separator: "/").last.flatMap(Self.init(rawValue:)) ?? .logctl
}
