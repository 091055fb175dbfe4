import ProgLogClient
import Testing

@testable import Logctl

struct HoldRepetitionTests {
  private static let unknown = AdminError.outcomeUnknown(address: "a:8400", cause: "the leader has changed")
  private static let unreachable = AdminError.failed(.unreachable(address: "b:8400", cause: "connection refused"))
  private static let cases: [([AdminError], AdminError?)] = [
    ([unknown], nil), ([unknown, unreachable], unknown), ([unreachable], unreachable),
  ]

  @Test(arguments: cases)
  func `An unknown outcome is reported unless a second attempt succeeds`(
    errors: [AdminError], reported: AdminError?
  ) async {
    var remaining = errors[...]
    var found: String?
    do { try await repeatingIfUnknown { if let error = remaining.popFirst() { throw error } } } catch {
      found = "\(error)"
    }
    #expect(found == reported?.description && remaining.isEmpty)
  }
}
