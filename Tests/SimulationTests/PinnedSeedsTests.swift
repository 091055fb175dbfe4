import FoundationEssentials
import SimulatorCore
import TestSupport
import Testing

@Suite struct PinnedSeedsTests {
  private static let pins = "test | common | 5\ntest | rare | 7\n"

  private let directory: TemporaryDirectory
  private let path: String

  init() throws {
    directory = try TemporaryDirectory()
    path = directory.file("pins.txt")
    try Self.pins.write(toFile: path, atomically: true, encoding: .utf8)
  }

  private func meet(searchedRuns: Int?) async throws {
    try await PinnedSeeds(path: path, searchedRuns: searchedRuns).meet(["common", "rare"], in: "test", from: UInt64(0))
    {
      $0 == 8 ? ["common", "rare"] : ["common"]
    }
  }

  @Test func `A pin that has lost its situation fails, until a search has stored another`() async throws {
    let failure = await #expect(throws: PinnedSeeds.Failure.self) { try await meet(searchedRuns: nil) }
    #expect(failure?.description.contains("reached 'rare' (seed 7).") == true)
    try await meet(searchedRuns: 10)
    #expect(try String(contentsOfFile: path, encoding: .utf8) == "test | common | 5\ntest | rare | 8\n")
    try await meet(searchedRuns: nil)
  }

  @Test func `The search for a planted fault ends after 20 runs, and names the command that goes on`() async throws {
    let pins = PinnedSeeds(path: path, searchedRuns: nil)
    let found = try await pins.find("rare", in: "test", from: UInt64(0)) { $0 == 26 }
    #expect(found == 26)
    let failure = await #expect(throws: PinnedSeeds.Failure.self) {
      try await pins.find("rare", in: "test", from: UInt64(0)) { $0 == 27 }
    }
    #expect(failure?.description.contains("PROGLOG_FIND_SEEDS=") == true)
    #expect(try String(contentsOfFile: path, encoding: .utf8) == Self.pins)
  }
}
