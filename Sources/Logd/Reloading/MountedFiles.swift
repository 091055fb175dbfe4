import Authorization
import Basics
import Broker
import Certificates
import ConfigFiles
import Glibc
import KafkaServer
import Transport

/// The node's files that Kubernetes mounts from ConfigMaps and Secrets. Anywhere else, there are none.
///
/// The kubelet replaces all files of such a volume at once, by pointing the link `..data` to a new directory. So they can be reloaded as
/// soon as the link changes, whereas a person may be halfway through saving a certificate and its key.
struct MountedFiles: Sendable {
  private var links: Set<String> = []
  private var versions: [ReloadedFile: @Sendable () -> String] = [:]
  /// Each puts contents in force until the kubelet updates the file. The rules take two parts, and the others one.
  private(set) var overrides: [ReloadedFile: @Sendable ([[UInt8]]) throws -> Void] = [:]

  /// Blocks on the disk.
  init(
    _ configuration: NodeConfiguration, _ security: NodeSecurity?, _ addresses: ClientAddresses,
    _ limiter: UsageLimiter?, _ kafka: KafkaHandlers, racks: EditedFile<MemberRacks>?
  ) {
    add(addresses.file, as: .addresses)
    add(kafka.listener(named: KafkaListener.externalName)?.addressBook, as: .kafkaAddresses)
    add(racks, as: .racks)
    add(kafka.users, as: .passwords)
    add(limiter?.file, as: .limits)
    add(security?.access.validCertificates, as: .validCertificates)
    if let policy = security?.access.policy, watch(policy.files.policyPath) {
      versions[.rules] = { policy.version.description }
      overrides[.rules] = { try policy.override(model: $0[0], policy: $0[1]) }
    }
    watch(configuration.serverTLS?.certificate)
    watch(configuration.peerTLS?.certificate)
    for listener in kafka.listeners {
      watch(listener.settings.certificate?.chain)
      watch(listener.addressBook?.path)
    }
  }

  var isEmpty: Bool { links.isEmpty }

  /// The versions in force, as settings of the node's status.
  var status: [String: String] { Dictionary(uniqueKeysWithValues: versions.map { ($0.key.statusKey, $0.value()) }) }

  /// A value that changes whenever the kubelet updates a volume. Blocks on the disk.
  func readLinks() -> [String: [UInt8]] {
    Dictionary(uniqueKeysWithValues: links.map { ($0, Self.target(of: $0) ?? []) })
  }

  private mutating func add<Contents>(_ file: EditedFile<Contents>?, as name: ReloadedFile) {
    guard let file, watch(file.path) else { return }
    versions[name] = { file.version }
    overrides[name] = { try file.override(with: $0[0]) }
  }

  /// - Returns: whether the file is in a volume of the kubelet.
  @discardableResult
  private mutating func watch(_ path: String?) -> Bool {
    guard let path, let slash = path.lastIndex(of: "/") else { return false }
    let link = "\(path[..<slash])/..data"
    guard Self.target(of: link) != nil else { return false }
    links.insert(link)
    return true
  }

  private static func target(of link: String) -> [UInt8]? {
    var buffer = [CChar](repeating: 0, count: Int(NAME_MAX))
    let count = readlink(link, &buffer, buffer.count)
    return count > 0 ? buffer[..<count].map { UInt8(truncatingIfNeeded: $0) } : nil
  }
}
