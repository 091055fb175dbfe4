import CommitLog
import NIOCore
import Simulation

/// Flips bits in the segments and merged files of a minority of the nodes, and waits for the nodes to repair them unasked.
final class BitRot {
  private struct Flip {
    let node: Node
    let path: String
    /// Around the bit. A repair may lay a segment out anew, so the byte alone would not tell.
    let range: Range<Int>
    let bytes: [UInt8]

    var isPresent: Bool {
      node.disk.content(of: path).map { $0.dropFirst(range.lowerBound).starts(with: bytes) } ?? false
    }
  }

  /// Of a store; see docs/formats.md.
  private static let (headerBytes, checkpointLengthPosition) = (80, 68)
  private static let contextBytes = 16

  private let cluster: Cluster
  let victims: ArraySlice<Node>
  private var flips: [Flip] = []

  init(_ cluster: Cluster) {
    self.cluster = cluster
    let count = cluster.nodes.count / 2
    victims = cluster.nodes.dropFirst(cluster.scheduler.dice.within(0...cluster.nodes.count - count)).prefix(count)
  }

  func flip() {
    let scheduler = cluster.scheduler
    let isMerged = scheduler.chance(percent: 40)
    guard let node = scheduler.dice.pick(Array(victims)), let names = try? node.disk.names(inDirectory: Node.directory),
      let name = scheduler.dice.pick(
        names.filter { name in (isMerged ? [".merged", ".runs"] : [".store"]).contains(where: name.hasSuffix) })
    else { return }
    let path = "\(Node.directory)/\(name)"
    guard var content = node.disk.content(of: path), let last = content.lastIndex(where: { $0 != 0 }) else { return }
    // A node does not start with a damaged header or checkpoint in its last segment, which only an administrator can mend.
    let checkpointBytes = ByteBuffer(bytes: content).getInteger(
      at: Self.checkpointLengthPosition, endianness: .little, as: UInt32.self)
    let first = isMerged ? 0 : Self.headerBytes + Int(checkpointBytes ?? 0)
    guard first <= last else { return }
    let (position, bit) = (scheduler.dice.within(first...last), scheduler.dice.below(8))
    // After a loss of power, damage in the last writes looks like a torn write. docs/operations.md states that this can go unnoticed.
    guard !node.hasLostPower || name != names.filter({ $0.hasSuffix(".store") }).max() else { return }
    node.disk.flip(bit: bit, ofByte: position, in: path)
    node.hasBadDisk = true
    content[position] ^= 1 << bit
    let range = (position - Self.contextBytes..<position + Self.contextBytes).clamped(to: 0..<last + 1)
    flips.append(Flip(node: node, path: path, range: range, bytes: Array(content[range])))
    cluster.recorder.note("a bit flips at \(node.name): byte \(position) of \(last + 1) in \(name)")
    if name.hasSuffix(".runs") { return cluster.recorder.cover("bit flipped in an index of stored files") }
    cluster.recorder.cover(isMerged ? "bit flipped in a merged file" : "bit flipped in a segment")
  }

  /// Reads the disks and not the logs, which would tell the nodes of the damage.
  var unrepaired: String? {
    flips.removeAll { !$0.isPresent }
    return flips.first.map { "\($0.node.name) has not repaired \($0.path)" }
  }
}
