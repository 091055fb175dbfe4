/// The newest connection of each client, by which a late request from a connection that it has replaced is recognized. A value.
struct NewestConnections {
  /// One running client, and one kind of its requests.
  ///
  /// A client is known by what the cluster gave to it alone. Addresses and client IDs say nothing: many programs share them.
  enum Sender: Hashable {
    /// - Parameter epoch: tells the instances of a transactional ID apart.
    case producer(Kind, id: Int64, epoch: Int16)
    case member(Kind, group: String, id: String)
  }

  /// Clients send all requests of a kind over one connection, but may use several connections for different kinds.
  enum Kind {
    case records
    case offsets
    /// Beginning and ending transactions; joining a group.
    case coordination
  }

  /// Up to twice as many are remembered, in 6 MiB.
  static let minimumSenders = 65_536

  /// By a hash, since names may be long. A collision costs one new connection.
  private var recent: [Int: Int] = [:]
  /// The ``recent`` of before it was last full.
  private var older: [Int: Int] = [:]

  /// Whether the sender has used no newer connection.
  ///
  /// - Parameters:
  ///   - user: one user's requests never make another's late.
  ///   - connection: connections are numbered in the order in which they were accepted.
  mutating func admit(_ sender: Sender, of user: String?, on connection: Int) -> Bool {
    var hasher = Hasher()
    hasher.combine(sender)
    // By its bytes: `String` gives two users one hash if their names differ only in normalization.
    var user = user
    user?.withUTF8 { hasher.combine(bytes: UnsafeRawBufferPointer($0)) }
    let key = hasher.finalize()
    guard connection >= recent[key] ?? older[key] ?? connection else { return false }
    recent[key] = connection
    if recent.count == Self.minimumSenders { (older, recent) = (recent, [:]) }
    return true
  }
}
