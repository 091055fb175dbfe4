import LogFormat
package import NIOCore
import ReplicatedState

/// A range of a merged file that can be verified by itself, so that an object of any size is verified in bounded memory.
package struct FilePart: Sendable {
  private enum Contents {
    case runs([StoredRun])
    /// The table of a run that is larger than a part. It gives the checksums of the run's blocks.
    case table(StoredRun, partBytes: UInt64)
    case blocks([Block])
  }

  package let range: Range<UInt64>
  private let contents: Contents

  /// The parts that cover all bytes before the directory, which has been verified already.
  package static func parts(of directory: FileDirectory, partBytes: UInt64) -> [FilePart] {
    groups(of: directory.runs, partBytes) { $0.position..<$0.end }.compactMap { range, runs in
      guard range.count > partBytes else { return range.isEmpty ? nil : FilePart(range: range, contents: .runs(runs)) }
      return FilePart(
        range: range.upperBound - UInt64(runs[0].tableBytes)..<range.upperBound,
        contents: .table(runs[0], partBytes: partBytes))
    }
  }

  /// Whether this part has the byte, or leads to the part that has it.
  package func covers(_ position: UInt64) -> Bool {
    if case .table(let run, _) = contents {
      (run.position..<run.end).contains(position)
    } else {
      range.contains(position)
    }
  }

  /// - Parameter bytes: the file's bytes in ``range``.
  /// - Returns: the further parts that these bytes have the checksums of.
  package func verify(_ bytes: ByteBuffer) throws(LogError) -> [FilePart] {
    let reader = MergedFileReader(MemoryFile("the part", bytes, size: range.upperBound))
    switch contents {
    case .runs(let runs): for run in runs { try reader.verify(reader.blocks(of: run)) }
    case .blocks(let blocks): try reader.verify(blocks)
    case .table(let run, let partBytes):
      return Self.groups(of: try reader.blocks(of: run), partBytes) { $0.position..<$0.position + UInt64($0.bytes) }
        .map { FilePart(range: $0.range, contents: .blocks($0.members)) }
    }
    return []
  }

  /// Groups adjacent elements up to `limit` bytes. A larger element is a group by itself.
  private static func groups<Element>(
    of elements: [Element], _ limit: UInt64, range: (Element) -> Range<UInt64>
  ) -> [(range: Range<UInt64>, members: [Element])] {
    var groups: [(range: Range<UInt64>, members: [Element])] = []
    for element in elements {
      let next = range(element)
      if let start = groups.last?.range.lowerBound, next.upperBound - start <= limit {
        groups[groups.count - 1].range = start..<next.upperBound
        groups[groups.count - 1].members.append(element)
      } else {
        groups.append((next, [element]))
      }
    }
    return groups
  }
}
