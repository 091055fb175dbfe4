import CommitLog
import LogFormat
import Raft
import ReplicatedState

/// Determines a node's name. The data directory decides: a member is identified by name and incarnation, so under
/// another name the node would not be a member.
enum NodeNameResolver {
  /// - Parameters:
  ///   - configured: what the settings say.
  ///   - isGiven: false: nobody chose it, it is only the host's name, which is another one in each container.
  ///   - known: what the log's configurations call the member of this directory; nil: it was none yet.
  static func name(
    configured: String, isGiven: Bool, known: String?, directory: String
  ) throws(WrongNodeName) -> String {
    guard let known, known != configured else { return configured }
    guard !isGiven else { throw WrongNodeName(configured: configured, known: known, directory: directory) }
    return known
  }

  /// The name that a log's newest configurations have for an incarnation.
  static func name(of incarnation: LogIncarnation, in configurations: [Raft.Configuration]) -> String? {
    configurations.lazy.compactMap { configuration in
      configuration.members.first { $0.peer.incarnation == incarnation }?.peer.id.name
    }.first
  }

  static func name(in log: Log.Opening) -> String? {
    let state = log.derivedState
    let configurations = [state.configuration, state.previousConfiguration].compactMap { noted in
      noted.flatMap { Raft.Configuration(decoding: $0.payload) }
    }
    return name(of: log.metadata.incarnation, in: configurations)
  }
}

/// A directory was given to another node than the one that it is of.
struct WrongNodeName: Error, Equatable, CustomStringConvertible {
  var configured: String
  var known: String
  var directory: String

  var description: String {
    "\(directory) belongs to the node \(known), and --\(SettingKey.nodeName.rawValue) is \(configured): "
      + "to continue as \(known), use that name or none; for a new node \(configured), use an empty directory"
  }
}
