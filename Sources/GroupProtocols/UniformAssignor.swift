import LogFormat

/// Kafka's assignor `uniform`: members get as equal numbers of partitions as their subscriptions allow, and keep those that they have
/// wherever that does not upset the balance.
struct UniformAssignor {
  static let name = "uniform"
  /// With equal subscriptions the first round balances. With others each round may make another possible, and gains less.
  private static let maximumRounds = 10

  struct Subscriber {
    var topics: Set<String>
    var current: Set<AssignedPartition>
  }

  /// The partitions of the topics that have the same subscribers, so that any of those may read any of them.
  private struct Pool {
    /// Positions among all subscribers.
    let members: [Int]
    /// For each of `members`.
    var held: [[AssignedPartition]]
    var free: [AssignedPartition] = []
  }

  private var pools: [Pool] = []
  /// The number of partitions that each subscriber has across all pools.
  private var loads: [Int]

  /// - Returns: for each subscriber, in their order, which also decides ties.
  static func assign(_ subscribers: [Subscriber], _ topics: GroupTopics) -> [Set<AssignedPartition>] {
    var assignor = UniformAssignor(subscribers, topics)
    for pool in assignor.pools.indices { assignor.fill(pool) }
    for _ in 0..<maximumRounds {
      guard assignor.pools.indices.count(where: { assignor.balance($0) }) > 0 else { break }
    }
    var assignments = subscribers.map { _ in Set<AssignedPartition>() }
    for pool in assignor.pools {
      for (member, held) in zip(pool.members, pool.held) { assignments[member].formUnion(held) }
    }
    return assignments
  }

  private init(_ subscribers: [Subscriber], _ topics: GroupTopics) {
    loads = subscribers.map { _ in 0 }
    var (readers, owners) = ([String: [Int]](), [AssignedPartition: Int]())
    for (member, subscriber) in subscribers.enumerated() {
      for topic in subscriber.topics { readers[topic, default: []].append(member) }
      for partition in subscriber.current { owners[partition] = member }
    }
    // Topics with few subscribers first: the others can make up for them.
    let names = Dictionary(grouping: readers.keys.sorted()) { readers[$0] ?? [] }
      .sorted { ($0.key.count, $0.value[0]) < ($1.key.count, $1.value[0]) }
    for (members, names) in names {
      var pool = Pool(members: members, held: members.map { _ in [] })
      let positions = Dictionary(uniqueKeysWithValues: zip(members, members.indices))
      for (id, count) in names.compactMap(topics.shape) {
        for partition in (0..<Int32(count)).map({ AssignedPartition(topic: id, index: $0) }) {
          guard let position = owners[partition].flatMap({ positions[$0] }) else {
            pool.free.append(partition)
            continue
          }
          pool.held[position].append(partition)
          loads[members[position]] += 1
        }
      }
      pools.append(pool)
    }
  }

  private func leastLoaded(in pool: Int) -> Int {
    let members = pools[pool].members
    return members.indices.min { loads[members[$0]] < loads[members[$1]] } ?? 0
  }

  private mutating func give(_ partition: AssignedPartition, to position: Int, in pool: Int) {
    pools[pool].held[position].append(partition)
    loads[pools[pool].members[position]] += 1
  }

  private mutating func fill(_ pool: Int) {
    for partition in pools[pool].free { give(partition, to: leastLoaded(in: pool), in: pool) }
  }

  /// Moves partitions from the most loaded members to the least loaded, while that brings them closer.
  ///
  /// - Returns: whether it moved any.
  private mutating func balance(_ pool: Int) -> Bool {
    let members = pools[pool].members
    var hasMoved = false
    while true {
      let taker = leastLoaded(in: pool)
      let holders = members.indices.filter { !pools[pool].held[$0].isEmpty }
      guard let giver = holders.max(by: { loads[members[$0]] < loads[members[$1]] }),
        loads[members[giver]] > loads[members[taker]] + 1
      else { return hasMoved }
      loads[members[giver]] -= 1
      give(pools[pool].held[giver].removeLast(), to: taker, in: pool)
      hasMoved = true
    }
  }
}
