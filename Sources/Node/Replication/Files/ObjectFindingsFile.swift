import Archive
import Logging
import NIOCore

/// The ``ObjectFindings`` on this node's disk. Its methods block on the disk.
struct ObjectFindingsFile: Sendable {
  private let path: String
  private let environment: any FileEnvironment

  init(in directory: String, _ environment: any FileEnvironment) {
    (path, self.environment) = ("\(directory)/\(ObjectFindings.fileName)", environment)
  }

  /// nil: there are none, or they cannot be read.
  func read(_ logger: Logger) -> ObjectFindings? {
    do {
      guard let bytes = try environment.readSmallFile(path) else { return nil }
      if let findings = ObjectFindings(decoding: ByteBuffer(bytes: bytes)) { return findings }
    } catch {}
    logger.warning(
      "cannot read which objects were found faulty",
      metadata: ["file": "\(path)", "what_to_do": "'logctl log verify' finds them again"])
    return nil
  }

  func store(_ findings: ObjectFindings) throws {
    guard !findings.faults.isEmpty else { return try environment.removeSmallFile(path) }
    try environment.replaceSmallFile(path, with: Array(findings.encoded.readableBytesView))
  }
}
