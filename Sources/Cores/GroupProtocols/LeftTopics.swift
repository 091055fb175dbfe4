import KafkaProtocol
package import LogFormat
package import ReplicatedState

/// The topics in which a group has offsets though none of its members subscribes to them, and since when. The log has no time for
/// each offset, so the coordinator stores this with the group's members.
package struct LeftTopics: Equatable {
  package var since: [String: Timestamp] = [:]

  /// - Parameter topics: those with offsets and without a subscriber now.
  /// - Returns: those that have been so for all of `retention`.
  package mutating func expire(_ topics: Set<String>, ages: Ages, retention: Duration) -> Set<String> {
    since = Dictionary(uniqueKeysWithValues: topics.map { [since] in ($0, since[$0] ?? ages.now) })
    return Set(since.filter { ages.runningAge(of: $0.value) >= retention }.keys)
  }

  /// A commit starts the time again.
  package mutating func committed(to topics: some Sequence<String>) {
    for topic in topics { since[topic] = nil }
  }
}

extension LeftTopics {
  /// As a list in the fields of a stored group.
  mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
    var list = since.sorted { $0.key < $1.key }.map { Stored(name: $0, microseconds: $1.microseconds) }
    try coder.code(&list)
    since = Dictionary(list.map { ($0.name, Timestamp(microseconds: $0.microseconds)) }) { $1 }
  }

  private struct Stored: Fields {
    var name = ""
    var microseconds: Int64 = 0

    mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&name)
      try coder.code(&microseconds)
    }
  }
}
