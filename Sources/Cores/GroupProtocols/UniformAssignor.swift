import LogFormat
import ReplicatedState

/// Kafka's assignor `uniform`: members get as equal numbers of partitions as their subscriptions allow, and keep those that they have
/// wherever that does not upset the balance.
struct UniformAssignor {
  static let name = "uniform"
  /// With equal subscriptions the first round balances. With others each round may make another possible, and gains less.
  private static let maximumRounds = 10

  struct Subscriber {
    var topics: Set<String>
    var current: PartitionSet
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
  static func assign(_ subscribers: [Subscriber], _ topics: GroupTopics) -> [PartitionSet] {
    var assignor = UniformAssignor(subscribers, topics)
    for pool in assignor.pools.indices { assignor.fill(pool) }
    for _ in 0..<maximumRounds {
      guard assignor.pools.indices.count(where: { assignor.balance($0) }) > 0 else { break }
    }
    var assignments = subscribers.map { _ in PartitionSet() }
    for pool in assignor.pools {
      for (member, held) in zip(pool.members, pool.held) {
        assignments[member].formUnion(PartitionSet(partitions: held))
      }
    }
    return assignments
  }

  private init(_ subscribers: [Subscriber], _ topics: GroupTopics) {
    loads = subscribers.map { _ in 0 }
    var readers: [String: [Int]] = [:]
    for (member, subscriber) in subscribers.enumerated() {
      for topic in subscriber.topics { readers[topic, default: []].append(member) }
    }
    // Topics with few subscribers first: the others can make up for them.
    let names = Dictionary(grouping: readers.keys.sorted()) { readers[$0] ?? [] }
      .sorted { ($0.key.count, $0.value[0]) < ($1.key.count, $1.value[0]) }
    for (members, names) in names {
      var pool = Pool(members: members, held: members.map { _ in [] })
      for (id, count) in names.compactMap(topics.shape) {
        var owners = [Int?](repeating: nil, count: count)
        for (position, member) in members.enumerated() {
          for index in subscribers[member].current.indices[id] ?? [] where owners.indices.contains(Int(index)) {
            owners[Int(index)] = position
          }
        }
        for (index, owner) in owners.enumerated() {
          let partition = AssignedPartition(topic: id, index: Int32(index))
          guard let position = owner else {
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
