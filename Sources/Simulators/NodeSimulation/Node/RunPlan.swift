import SimulatorCore

/// A seed, and the choices that replace what it would draw. Together they decide a run.
package struct RunPlan: Hashable, Sendable {
  /// A feature that is on or off for a whole run. Each is drawn from a random stream of its own.
  package enum Switch: String, CaseIterable, Sendable {
    case fetchSessions = "fetch-sessions"
    case directWrites = "direct-writes"
    case sharedState = "shared-state"
    /// Some clients reach the leader through any member, and connections between members go silent.
    case oneAddress = "one-address"
    /// A run of a queue keeps the tiering that its settings have.
    case tieredQueue = "tiered-queue"
    /// The last node's clock is hours ahead or behind.
    case oddClock = "odd-clock"
    /// The last node's settings would delete all records and backups at once.
    case oddSettings = "odd-settings"
    /// Segments are merged only to sort them.
    case sorting

    /// The share of the seeds that have it.
    var percent: Int {
      switch self {
      // Java's consumers use sessions, and librdkafka's do not.
      case .fetchSessions: 70
      // They are on by default.
      case .directWrites: 90
      // A node shares large tables and copies small ones, so both ways ship.
      case .sharedState: 50
      // A silent connection makes its run seconds longer.
      case .oneAddress: 20
      // A run with tiering takes several times as long as the others.
      case .tieredQueue: 15
      // Most clusters have neither.
      case .oddClock, .oddSettings: 20
      // The simulation of retention has it in half of its runs. Here, merges are frequent without it.
      case .sorting: 0
      }
    }
  }

  package var seed: UInt64
  /// Each variation of a seed has the same settings, kinds of faults and queue, but takes another course once the faults begin.
  package var variation: UInt64 = 0
  /// A queue runs with its producers and workers, in place of the other clients.
  package var runsQueue = false
  /// Old records go to object storage, whatever the seed draws.
  package var isTiered = false
  /// Lowers the bound of the table of producers, so that a few clients fill it. Only builds with planted faults can do that.
  package var producerPairs: Int?
  package var drill: TieredDrill?
  package var mishap: Mishap?
  package var switches: [Switch: Bool] = [:]

  package init(seed: UInt64, runsQueue: Bool = false, isTiered: Bool = false, producerPairs: Int? = nil) {
    self.seed = seed
    self.runsQueue = runsQueue
    self.isTiered = isTiered
    self.producerPairs = producerPairs
  }
}

/// The text is the seed and then the choices, such as `42 tiered drill=copy direct-writes=false`.
extension RunPlan: PinnableRun {
  package init?(_ text: String) {
    let words = text.split(separator: " ")
    guard let seed = words.first.flatMap({ UInt64($0) }) else { return nil }
    self.init(seed: seed)
    for word in words.dropFirst() {
      let name = String(word.prefix { $0 != "=" })
      let value = String(word.dropFirst(name.count + 1))
      switch name {
      case "queue" where value.isEmpty: runsQueue = true
      case "tiered" where value.isEmpty: isTiered = true
      case "variation":
        guard let number = UInt64(value) else { return nil }
        variation = number
      case "producer-pairs":
        guard let number = Int(value), number > 0 else { return nil }
        producerPairs = number
      case "drill":
        guard let chosen = TieredDrill(rawValue: value) else { return nil }
        drill = chosen
      case "mishap":
        guard let chosen = Mishap(rawValue: value) else { return nil }
        mishap = chosen
      default:
        guard let feature = Switch(rawValue: name), let isOn = Bool(value) else { return nil }
        switches[feature] = isOn
      }
    }
  }

  package var description: String {
    var words = ["\(seed)"]
    if variation > 0 { words.append("variation=\(variation)") }
    if runsQueue { words.append("queue") }
    if isTiered { words.append("tiered") }
    if let producerPairs { words.append("producer-pairs=\(producerPairs)") }
    if let drill { words.append("drill=\(drill.rawValue)") }
    if let mishap { words.append("mishap=\(mishap.rawValue)") }
    words += switches.map { "\($0.key.rawValue)=\($0.value)" }.sorted()
    return words.joined(separator: " ")
  }

  /// Variations come first, because they keep the setup that has served before. A longer search tries other seeds in between.
  /// Both leave the switches of a pin behind, so that the pins move towards what ships.
  package func substitute(attempt: Int) -> RunPlan {
    var plan = self
    plan.switches = [:]
    if attempt < PinnedSeeds.runsPerFault || attempt.isMultiple(of: 2) {
      plan.variation += UInt64(attempt)
    } else {
      plan.seed += UInt64(attempt)
      plan.variation = 0
    }
    return plan
  }
}
