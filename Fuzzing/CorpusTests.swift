import Basics
import Foundation
import FuzzSupport
import Testing

/// The committed corpus, and the seeds, through the same harnesses as under libFuzzer. One after the other: a target has its
/// files in one place, as a fuzzer's process has.
@Suite(.serialized) struct CorpusTests {
  private static let targets =
    commitLogTargets + rpcServerTargets + logdTargets + kubernetesClientTargets + clientTargets + operatorTargets
    + gossipTargets + certificatesTargets + authorizationTargets + kafkaProtocolTargets + archiveTargets
    + schemasTargets
  private static let corpus = URL(filePath: #filePath).deletingLastPathComponent().appending(path: "Corpus")

  private static func files(of target: String) -> [URL] {
    let folder = corpus.appending(path: target)
    let files = try? FileManager.default.contentsOfDirectory(at: folder, includingPropertiesForKeys: nil)
    return (files ?? []).sorted { $0.path < $1.path }
  }

  @Test("every file of the corpus passes its harness", .timeLimit(.minutes(5)), arguments: targets.map(\.name))
  func corpusPasses(name: String) throws {
    let target = try #require(Self.targets.first { $0.name == name })
    let files = Self.files(of: name)
    #expect(!files.isEmpty, "Fuzzing/Corpus/\(name) is missing: run hack/fuzz --merge \(name)")
    for file in files {
      do { _ = try target.run([UInt8](try Data(contentsOf: file))) } catch { Issue.record("\(file.path): \(error)") }
    }
  }

  @Test("every seed is accepted", arguments: targets.map(\.name))
  func seedsAreAccepted(name: String) throws {
    let target = try #require(Self.targets.first { $0.name == name })
    let seeds = try target.seeds()
    #expect(!seeds.isEmpty)
    for (number, seed) in seeds.enumerated() {
      #expect(seed.count <= target.maximumBytes, "seed \(number) would be cut off")
      do { #expect(try target.run(seed), "seed \(number) is refused") } catch {
        Issue.record("seed \(number): \(error)")
      }
    }
  }

  /// MUTATE is a list of targets, and MUTATIONS the inputs for each. It needs no build with libFuzzer, but is blind to coverage.
  private static let mutated = (ProcessInfo.processInfo.environment["MUTATE"] ?? "queue-changes queue-table")
    .split(separator: " ").map { String($0) }

  @Test("seeded mutations pass their harness", arguments: mutated)
  func mutationsPass(name: String) throws {
    let target = try #require(Self.targets.first { $0.name == name })
    let count = ProcessInfo.processInfo.environment["MUTATIONS"].flatMap { Int($0) } ?? 1000
    var (inputs, random) = (try target.seeds(), SplitMix64(seed: 0))
    for _ in 0..<count {
      var input = inputs[random.below(inputs.count)]
      for _ in 0...random.below(3) { Self.mutate(&input, &random) }
      input = Array(input.prefix(target.maximumBytes))
      do { if try target.run(input) { inputs.append(input) } } catch {
        Issue.record("\(error), with the input \(input)")
        return
      }
    }
  }

  private static func mutate(_ input: inout [UInt8], _ random: inout SplitMix64) {
    let start = random.below(input.count + 1)
    let range = start..<min(input.count, start + (1 << random.below(4)))
    let edges: [UInt8] = [0, 1, 0x7F, 0x80, 0xFF]
    switch random.below(5) {
    case 0: input.removeSubrange(range)
    case 1: input.insert(contentsOf: Array(input[range]), at: start)
    case 2: input.replaceSubrange(range, with: repeatElement(edges[random.below(edges.count)], count: range.count))
    default: if !range.isEmpty { input[start] ^= UInt8(1) << random.below(8) }
    }
  }

  @Test("targets have names of their own, and every folder of the corpus is a target's")
  func namesAreUnique() throws {
    let names = Self.targets.map(\.name)
    #expect(Set(names).count == names.count)
    let folders = try FileManager.default.contentsOfDirectory(atPath: Self.corpus.path)
    #expect(Set(folders).isSubset(of: names))
  }
}
