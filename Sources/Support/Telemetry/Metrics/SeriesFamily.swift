/// Labels that several series of one scrape share, escaped once.
package struct SeriesLabels: Hashable, Sendable {
  let text: String

  /// Values are not cut, which could make two of them equal: the caller bounds them.
  package init(_ dimensions: [(String, String)]) { text = MetricLabels.rendered(dimensions, valueLimit: .max) }
}

/// The series of one name for one scrape, where they are too many to register. The caller bounds their number, and adds each once.
package struct SeriesFamily: Sendable {
  let name: String
  let kind: MetricKind
  private(set) var lines = ""

  package init(gauge name: String) { (self.name, kind) = (MetricName.sanitized(name), .gauge) }

  package init(counter name: String) { (self.name, kind) = (MetricName.sanitized(name), .counter) }

  /// - Parameter value: nil: the series is left out.
  package mutating func add(_ value: Double?, _ labels: SeriesLabels = SeriesLabels([])) {
    if let value { lines.writeSample(name, labels.text, ExpositionNumber.rendered(value)) }
  }
}
