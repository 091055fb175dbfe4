import Archive
import CommitLog
import CoreMetrics
import LogFormat
import ReplicaInterface
import ReplicatedState

/// Reads the objects of stored files with this member's credentials, and keeps its ``RemoteFaults`` current.
///
/// A call throws ``ObjectFault`` for a faulty object, and other errors if the store fails. It succeeds for a file that a merge has
/// replaced.
struct ObjectVerifier: Sendable {
  private static let verifiedBytes = Counter(label: "proglog_remote_verified_bytes_total")

  let files: NodeFiles
  let remote: RemoteFiles

  func finding(for file: MergedFile) -> ObjectFault? { files.replica.remote.withFaults { $0.findings.faults[file] } }

  /// The files with a finding, the oldest first.
  var faultyFiles: [MergedFile] {
    files.replica.remote.withFaults { $0.findings.faults.keys.inMergeOrder }.filter {
      files.log.merged.folder(of: $0) != nil
    }
  }

  /// Checks the directory, and the part around `position`. That can make a finding, but ends none.
  func probe(_ file: MergedFile, at position: UInt64? = nil) async throws {
    try await noting(file) { try await remote.probe(file, in: $0, at: position) }
  }

  /// Checks every byte. A known fault is looked at first, so that it costs little for as long as it lasts.
  ///
  /// - Parameter isPaced: whether to keep to the scrub's rate.
  func verify(_ file: MergedFile, isPaced: Bool = false) async throws {
    if let position = finding(for: file)?.position { try await probe(file, at: position) }
    let (environment, rate) = (files.replica.environment, files.settings.scrubRate)
    let pace: @Sendable (Int) async throws -> Void = { try await environment.sleep(for: .seconds($0) / rate) }
    try await noting(file) { try await remote.verify(file, in: $0, pace: isPaced ? pace : nil) }
    Self.verifiedBytes.increment(by: file.bytes)
    files.replica.remote.withFaults { $0.verified(file) }
  }

  private func noting(_ file: MergedFile, _ check: (RemoteFolder) async throws -> Void) async throws {
    guard let folder = files.log.merged.folder(of: file) else { return }
    var result = Result<Void, any Error>.success(())
    do { try await check(folder) } catch { result = .failure(error) }
    // The file may have been copied to another folder meanwhile, and then nothing is known of that object.
    guard files.log.merged.folder(of: file) ?? folder == folder else { throw ArchiveError("\(file.name) has moved") }
    files.replica.remote.withFaults { [result] in $0.note(result, of: file) }
    try result.get()
  }
}
