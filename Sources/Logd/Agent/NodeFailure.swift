import Certificates
import CommitLog
import Glibc
import Gossip
import LogFormat

/// Why a node cannot start, or go on, in one line: what was wrong, where, and what to do. The parts that fail know nothing of settings,
/// and a user of little else.
struct NodeFailure: CustomStringConvertible {
  /// The one that is to be corrected, where that is known.
  private(set) var setting: SettingKey?
  private(set) var text: String

  init(_ error: any Error, _ configuration: NodeConfiguration) {
    text = "\(error)"
    switch error {
    // These name the setting themselves.
    case is ConfigurationError, is ListenError: break
    case GossipStartError.cannotBind(_, _, let reason):
      text =
        "cannot listen on \(configuration.bindAddress) for gossip: \(reason); "
        + "choose another address with --\(SettingKey.bindAddress.rawValue)"
    case LogError.io(_, _, let code) where [EACCES, EPERM, EROFS, ENOTDIR, EEXIST, ENOENT].contains(code):
      text += "; use --\(SettingKey.dataDirectory.rawValue) to name a directory that logd's user can write to"
    default:
      setting = configuration.setting(ofFileIn: text)
      if let remedy = (error as? TLSMaterialError)?.remedy { text += "; \(remedy)" }
    }
  }

  var description: String { "\(setting.map { "--\($0.rawValue): " } ?? "")\(text)" }
}

extension TLSMaterialError {
  /// nil: the problem says it.
  fileprivate var remedy: String? {
    switch problem {
    case .file: "name a file that logd's user can read"
    case .leaf(.expired): "issue a new one, for example with 'logctl certs renew'"
    case .leaf(.unknownIssuer): "use one from a trusted authority, or trust its authority"
    case .leaf(.wrongProfile): "issue one for this use, for example with 'logctl certs issue'"
    default: nil
    }
  }
}

extension NodeConfiguration {
  /// Which setting has the file that a text names first.
  fileprivate func setting(ofFileIn text: String) -> SettingKey? {
    let named = SettingKey.allCases.compactMap { key -> (key: SettingKey, start: String.Index, length: Int)? in
      guard key != .dataDirectory, key.setting.shape == .path, let path = key.setting.text(self),
        let start = text.firstRange(of: path)?.lowerBound
      else { return nil }
      return (key, start, path.count)
    }
    // If both `n1` and `n1.pem` match, the text refers to the longer path.
    return named.min { ($0.start, -$0.length) < ($1.start, -$1.length) }?.key
  }
}
