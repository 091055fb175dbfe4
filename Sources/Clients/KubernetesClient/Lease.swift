import FoundationEssentials

/// A `coordination.k8s.io/v1` Lease: who leads, and for how long it may be believed.
package struct Lease: Sendable, Hashable {
  /// The whole object: a write keeps what others have put into it.
  package private(set) var object: KubernetesObject

  package init(_ object: KubernetesObject) { self.object = object }

  /// A Lease that is not in the API server yet.
  init(_ key: ObjectKey) {
    object = KubernetesObject([
      "apiVersion": .string(ResourceType.lease.apiVersion), "kind": .string(ResourceType.lease.kind),
      "metadata": ["namespace": .string(key.namespace), "name": .string(key.name)], "spec": [:],
    ])
  }

  /// Empty: nobody's.
  package var holder: String { object.spec["holderIdentity"]?.string ?? "" }

  /// How long after its last renewal the lease is still its holder's; nil where none or nonsense is written.
  package var duration: Duration? {
    guard let seconds = object.spec["leaseDurationSeconds"]?.integer, seconds > 0 else { return nil }
    return .seconds(seconds)
  }

  /// How often the lease went from one holder to another.
  package var transitions: Int64 { object.spec["leaseTransitions"]?.integer ?? 0 }

  /// Whether nothing but metadata differs: the holder of both has not renewed between them.
  func isSameTerm(as other: Lease) -> Bool {
    object.uid == other.object.uid && object.spec == other.object.spec
  }

  /// Held by `identity` from now on.
  func taken(by identity: String, for duration: Duration, at time: MicroTime) -> Lease {
    var lease = self
    // As client-go counts: the first holder of a new Lease is no transition.
    let isSame = object.resourceVersion.isEmpty || holder == identity
    // The field has whole seconds: rounded up, so that nobody takes the lease too early.
    let seconds = Int64((duration / .seconds(1)).rounded(.up))
    lease.set([
      "holderIdentity": .string(identity), "leaseDurationSeconds": .integer(seconds),
      "acquireTime": .string("\(time)"), "renewTime": .string("\(time)"),
      "leaseTransitions": .integer(isSame ? transitions : transitions + 1),
    ])
    return lease
  }

  func renewed(at time: MicroTime) -> Lease {
    var lease = self
    lease.set(["renewTime": .string("\(time)")])
    return lease
  }

  /// Nobody's from now on. One second is the shortest duration that the API server takes.
  func released(at time: MicroTime) -> Lease {
    var lease = self
    lease.set([
      "holderIdentity": "", "leaseDurationSeconds": 1, "acquireTime": .string("\(time)"),
      "renewTime": .string("\(time)"),
    ])
    return lease
  }

  private mutating func set(_ fields: [String: JSONValue]) {
    object.content["spec"] = .object((object.spec.object ?? [:]).merging(fields) { $1 })
  }
}

/// The times of a lease election.
package struct LeaseTiming: Sendable, Hashable {
  /// How long after it last saw a lease change a standby takes it.
  package let leaseDuration: Duration
  /// How long after its last renewal a holder still believes that it leads.
  package let renewDeadline: Duration
  /// Between two renewals, and between two looks of a standby.
  package let retryPeriod: Duration

  /// The share of `retryPeriod` by which the looks of standbys are spread.
  static let jitter = 0.2

  /// A lost request must leave time for another one before the deadline.
  var requestTimeout: Duration { renewDeadline / 2 }

  package init(leaseDuration: Duration, renewDeadline: Duration, retryPeriod: Duration) {
    precondition(
      leaseDuration > renewDeadline && renewDeadline > retryPeriod && retryPeriod > .zero,
      "a lease of \(leaseDuration), renewed within \(renewDeadline) every \(retryPeriod), is not safe")
    self.leaseDuration = leaseDuration
    self.renewDeadline = renewDeadline
    self.retryPeriod = retryPeriod
  }

  /// Those of Kubernetes' own controllers. After a holder was killed another leads within 15 s and two looks.
  package static let defaults = LeaseTiming(
    leaseDuration: .seconds(15), renewDeadline: .seconds(10), retryPeriod: .seconds(2))
}

/// A moment as Leases write it: `2006-01-02T15:04:05.000000Z`, always with six digits. The API server refuses others.
package struct MicroTime: Sendable, Hashable, CustomStringConvertible {
  private static let perSecond: Int64 = 1_000_000

  package var microsecondsSince1970: Int64

  package init(microsecondsSince1970: Int64) { self.microsecondsSince1970 = microsecondsSince1970 }

  package static var now: MicroTime {
    MicroTime(microsecondsSince1970: Int64((Date.now.timeIntervalSince1970 * Double(perSecond)).rounded(.down)))
  }

  package var description: String {
    var (seconds, fraction) = microsecondsSince1970.quotientAndRemainder(dividingBy: Self.perSecond)
    if fraction < 0 {
      seconds -= 1
      fraction += Self.perSecond
    }
    // Foundation's own fractions end at milliseconds.
    let whole = Date(timeIntervalSince1970: Double(seconds)).formatted(.iso8601).dropLast()
    let digits = String(fraction)
    return "\(whole).\(String(repeating: "0", count: 6 - digits.count))\(digits)Z"
  }
}
