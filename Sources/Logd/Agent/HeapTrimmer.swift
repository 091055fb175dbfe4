private import CMalloc
import CommitLog
import Glibc
import NIOCore
import ReplicaInterface

/// Decides when free memory goes back to the kernel.
///
/// glibc keeps a freed block for the thread that allocated it. After bursts on several threads, a node would have the sum of their
/// peaks, and outgrow a container that its budgets fit into.
struct HeapTrimmer {
  /// A smaller node keeps its free memory, which saves page faults.
  private static let leastBytes = 512 << 20
  /// Trimming locks each heap for milliseconds, so the next time waits for this much growth.
  private static let growthBytes = 48 << 20
  /// Clients can fill their budgets within a second, so a large node is checked more often.
  private static let (idleInterval, busyInterval) = (Duration.seconds(1), Duration.milliseconds(100))

  private let share: MemoryShare
  /// The least resident memory since the last trimming.
  private var lowestBytes = 0

  init(share: MemoryShare = .full) { self.share = share }

  mutating func shouldTrim(residentBytes: Int) -> Bool {
    lowestBytes = min(lowestBytes, residentBytes)
    guard residentBytes >= max(share.of(Self.leastBytes), lowestBytes + share.of(Self.growthBytes)) else {
      return false
    }
    lowestBytes = residentBytes
    return true
  }

  /// Whether a small container is about half full, so that memory counts for more than page faults do.
  func isTight(residentBytes: Int) -> Bool {
    !share.isAmple && residentBytes > max(share.of(Self.leastBytes), MemoryShare.leastBytes / 2)
  }

  /// Runs until it is cancelled.
  @concurrent static func run(share: MemoryShare) async throws {
    let file = try DiskFile("/proc/self/statm", .reading)
    var trimmer = HeapTrimmer(share: share)
    var wasTight = false
    var programPages: Int?
    while true {
      let pages = String(buffer: try file.read(at: 0, count: 64)).split(separator: " ").map { Int($0) ?? 0 }
      // The fields are all pages, the resident ones, and those of files. The kernel can take back those of mapped segments.
      programPages = programPages ?? pages[2]
      let bytes = (pages[1] - max(0, pages[2] - (programPages ?? 0))) * Int(getpagesize())
      if trimmer.isTight(residentBytes: bytes) != wasTight {
        wasTight.toggle()
        if wasTight { Allocator.returnMemoryOfBatches() } else { Allocator.keepMemoryOfBatches(share: share) }
      }
      if trimmer.shouldTrim(residentBytes: bytes) {
        malloc_trim(0)
      } else {
        let interval = bytes < share.of(leastBytes) / 2 ? idleInterval : busyInterval
        try await Task.sleep(for: interval)  // A period of sampling.
      }
    }
  }
}
