import KubernetesClient

/// An installation of the operator: all processes that run for one Lease, of which one acts. `status.operator` of a ProgLog names the one
/// that serves it, so that no other does.
struct Installation: Sendable, Hashable, CustomStringConvertible {
  static let statusField = LogSchema().installation.key

  var lease: ObjectKey

  init(lease: ObjectKey) { self.lease = lease }

  /// As `description` writes it; nil for any other text.
  init?(_ text: String) {
    let parts = text.split(separator: "/", omittingEmptySubsequences: false).map(String.init)
    guard parts.count == 2, parts.allSatisfy({ !$0.isEmpty }) else { return nil }
    lease = ObjectKey(namespace: parts[0], name: parts[1])
  }

  /// The one that a ProgLog names. Text that names none is nobody's.
  init?(serving resource: KubernetesObject) {
    guard let text = LogStatus(of: resource).installation else { return nil }
    self.init(text)
  }

  var description: String { lease.description }
}

/// An observation of another installation's Lease, which shows whether that installation still runs.
struct LeaseSighting: Sendable, Hashable {
  typealias Instant = ContinuousClock.Instant

  /// An installation that has not renewed for so long is gone: longer than its pods take to be replaced.
  static let minimumTimeout = Duration.seconds(60)

  private enum Finding: Hashable {
    case absent
    case lease(Lease)
    case unreadable(String)
  }

  private var finding: Finding
  /// When it was first seen as it is, by our own clock: the times in a Lease are by another one.
  private var since: Instant
  /// When it was last looked at.
  private(set) var time: Instant

  /// - Parameters:
  ///   - lease: nil: there is none.
  ///   - previous: what was seen before.
  init(_ lease: KubernetesObject?, after previous: LeaseSighting? = nil, at now: Instant) {
    finding = lease.map { Finding.lease(Lease($0)) } ?? .absent
    time = now
    since = now
    if case .lease(let old)? = previous?.finding, let previous, let lease, old.object.uid == lease.uid,
      old.object.spec == lease.spec
    {
      since = previous.since
    }
  }

  /// Creates a sighting of a Lease that we may not read.
  init(unreadable why: String, at now: Instant) { (finding, since, time) = (.unreadable(why), now, now) }

  /// Why the installation must be taken for one that runs, in a clause; nil: it is gone.
  /// - Parameter isOurs: a Lease that was given back is then enough: whoever is started in its place need not wait.
  func whyAlive(at now: Instant, isOurs: Bool = false) -> String? {
    switch finding {
    case .absent: return nil
    case .unreadable(let why): return "its Lease cannot be read to see whether it is still running: \(why)"
    case .lease(let lease) where isOurs && lease.holder.isEmpty: return nil
    case .lease(let lease):
      let limit = max(Self.minimumTimeout, (lease.duration ?? .zero) * 2)
      return since.duration(to: now) < limit ? "its Lease was renewed in the last \(limit.components.seconds) s" : nil
    }
  }
}

/// An installation's decision whether to serve a ProgLog that it sees.
enum Custody: Sendable, Hashable {
  /// It serves it.
  case ours
  /// It marks it as its own, and serves it then: nobody has, or the one that had is gone.
  case free
  /// It leaves it and all that belongs to it alone.
  case others(Installation, because: String)

  /// - Parameters:
  ///   - holder: whom the ProgLog names.
  ///   - installation: ours; nil: we hold no Lease by which others could tell that we run, and leave no mark.
  ///   - whyAlive: why the holder is taken for one that runs; nil: it is gone.
  init(heldBy holder: Installation?, for installation: Installation?, whyAlive: String?) {
    if let holder, holder != installation, let whyAlive {
      self = .others(holder, because: whyAlive)
    } else {
      self = installation == nil || holder == installation ? .ours : .free
    }
  }
}
