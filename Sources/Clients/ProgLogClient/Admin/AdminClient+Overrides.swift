package import Basics
import ProgLogAPI

#if canImport(FoundationEssentials)
import FoundationEssentials
#else
import Foundation
#endif

extension AdminClient {
  /// Puts contents in force on one node until its kubelet updates the file. The call may be repeated.
  package func override(_ file: ReloadedFile, with contents: [String], at address: NodeAddress) async throws {
    var request = Proglog_Admin_V1_OverrideFileRequest()
    request.name = file.rawValue
    request.contents = contents.map { Data($0.utf8) }
    _ = try await self.call(address, changes: false) { [request] in try await $0.overrideFile(request, options: $1) }
  }
}
