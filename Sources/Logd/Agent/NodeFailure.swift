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
    if let (call, file, code) = (error as? LogError)?.missingCall {
      setting = .dataDirectory
      text =
        "logd needs \(call), which fails for \(file): \(String(cString: strerror(code))); "
        + "use a file system that has it, such as ext4 or XFS, or allow the call in the sandbox"
      return
    }
    text = "\(error)"
    switch error {
    // These name the setting themselves.
    case is ConfigurationError, is ListenError: break
    case GossipStartError.cannotBind(_, _, let reason):
      text =
        "cannot listen on \(configuration.bindAddress) for gossip: \(reason); "
        + "choose another address with --\(SettingKey.bindAddress.rawValue)"
    case LogError.io("open", let file, EACCES) where access(file, F_OK) == 0:
      text += "; 'sudo logctl log repair \(configuration.dataDirectory)' gives the files to the directory's owner, "
      text += "who must be logd's user; or name another directory with --\(SettingKey.dataDirectory.rawValue)"
    case LogError.io(_, _, let code) where [EACCES, EPERM, EROFS, ENOTDIR, EEXIST, ENOENT].contains(code):
      text += "; use --\(SettingKey.dataDirectory.rawValue) to name a directory that logd's user can write to"
    default:
      setting = configuration.setting(ofFileIn: text)
      // Only the certificate for peers must have a trusted issuer, and the server's setting may name the same file.
      if case .leaf(.unknownIssuer)? = (error as? TLSMaterialError)?.problem { setting = .peerCertificateFile }
      if let remedy = (error as? TLSMaterialError)?.remedy { text += "; \(remedy)" }
    }
  }

  var description: String { "\(setting.map { "--\($0.rawValue): " } ?? "")\(text)" }
}

extension LogError {
  /// The system call that a file system or a sandbox lacks, or nil if the error has another cause.
  fileprivate var missingCall: (call: String, file: String, code: Int32)? {
    let absent = [ENOSYS, EOPNOTSUPP]
    // On an open file, EPERM comes from a sandbox's filter, and not from the file's mode.
    let refused = absent + [EPERM, EINVAL]
    switch self {
    case .io("map", let file, let code) where refused.contains(code) || code == ENODEV:
      return ("shared mmap", file, code)
    case .io("lock", let file, let code) where refused.contains(code) || code == ENOLCK: return ("flock", file, code)
    case .io("truncate", let file, let code) where refused.contains(code): return ("ftruncate", file, code)
    case .io(let operation, let file, let code) where absent.contains(code): return ("'\(operation)'", file, code)
    case .syncFailed(let file, let code) where refused.contains(code): return ("a sync (fsync, fdatasync)", file, code)
    default: return nil
    }
  }
}

extension TLSMaterialError {
  /// nil: the problem says it.
  fileprivate var remedy: String? {
    switch problem {
    case .file: "name a file that logd's user can read"
    case .leaf(.expired): "issue a new one, for example with 'logctl certs renew'"
    case .leaf(.unknownIssuer):
      "use one from a trusted authority, or add its authority to --\(SettingKey.peerCAFile.rawValue)"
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
