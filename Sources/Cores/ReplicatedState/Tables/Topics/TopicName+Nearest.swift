import Basics
import LogFormat

extension TopicName {
  /// The name that was probably meant by one that does not exist; nil when none is similar enough.
  package static func nearest(to name: TopicName, among names: some Sequence<TopicName>) -> TopicName? {
    let wanted = folded(name)
    // One mistake in three characters, and three at most: more than that is another word.
    var limit = min(wanted.count / 3, 3)
    var nearest: TopicName?
    for candidate in names {
      guard let distance = wanted.editDistance(to: folded(candidate), limit: limit) else { continue }
      nearest = candidate
      guard distance > 0 else { break }
      // From now on only what is nearer.
      limit = distance - 1
    }
    return nearest
  }

  /// Letters without their case. The other characters of a name stay different from each other and from all letters.
  private static func folded(_ name: TopicName) -> [UInt8] {
    name.rawValue.utf8.map { $0 | 0x20 }
  }
}
