import Synchronization

extension PrometheusRegistry {
  /// One scrape: the callbacks' samples and every registered metric, sorted by name and then by labels.
  ///
  /// - Parameter others: with names of their own. Their series keep their order.
  package func expose(as format: ExpositionFormat = .text, adding others: [SeriesFamily] = []) -> String {
    var samples = ScrapeSamples(limits: self.limits)
    for collect in self.state.withLock({ $0.collectors }) {
      collect(&samples)
    }
    // Series are read outside the lock: their values are atomics, and a scrape must not hold up who makes a metric.
    let (families, descriptions, refusals) = self.state.withLock { ($0.families, $0.descriptions, $0.refusals) }
    var sections = others.filter { !$0.lines.isEmpty }.map { Section(name: $0.name, kind: $0.kind, lines: $0.lines) }
    for (name, family) in families {
      var lines = ""
      for (_, metric) in family.series.sorted(by: { $0.key < $1.key }) {
        metric.write(to: &lines, as: format)
      }
      sections.append(Section(name: name, kind: family.kind, lines: lines))
    }
    // A registered metric wins over a callback's of the same name: a name may stand only once.
    for (name, family) in samples.families where families[name] == nil {
      var lines = ""
      for (labels, value) in family.samples.sorted(by: { $0.key < $1.key }) {
        lines.writeSample(name, labels, ExpositionNumber.rendered(value))
      }
      sections.append(Section(name: name, kind: family.kind, lines: lines))
    }
    if !refusals.isEmpty {
      var lines = ""
      for (labels, count) in refusals.sorted(by: { $0.key < $1.key }) {
        lines.writeSample(Self.refusedMetric, labels, String(count))
      }
      sections.append(Section(name: Self.refusedMetric, kind: .counter, lines: lines))
    }
    let names = Set(sections.map(\.name))
    var text = ""
    for section in sections.sorted(by: { $0.name < $1.name }) {
      section.write(to: &text, as: format, help: descriptions[section.name]?.help, besides: names)
    }
    return format == .openMetrics ? text + "# EOF\n" : text
  }

  /// A name with its series.
  private struct Section {
    private static let counterSuffix = "_total"

    let name: String
    let kind: MetricKind
    let lines: String

    func write(to text: inout String, as format: ExpositionFormat, help: String?, besides names: Set<String>) {
      switch format {
      case .text: text.writeHeader(self.name, help: help, kind: self.kind.rawValue)
      case .openMetrics:
        // In OpenMetrics, a counter's name lacks the suffix of its samples. A counter without the suffix, or whose short name is taken by
        // another metric, is exposed with type unknown.
        var (name, kind) = (self.name, self.kind.rawValue)
        if self.kind == .counter {
          let short = String(self.name.dropLast(Self.counterSuffix.count))
          let isShortened = self.name.hasSuffix(Self.counterSuffix) && !names.contains(short)
          (name, kind) = isShortened ? (short, kind) : (self.name, "unknown")
        }
        text.writeHeader(name, help: help, kind: kind, escapesQuotes: true)
      }
      text += self.lines
    }
  }
}

/// The format of a scrape.
package enum ExpositionFormat: CaseIterable, Sendable {
  /// Prometheus' text format, version 0.0.4.
  case text
  /// OpenMetrics 1.0, which supports exemplars.
  case openMetrics

  package var contentType: String {
    switch self {
    case .text: "text/plain; version=0.0.4; charset=utf-8"
    case .openMetrics: "application/openmetrics-text; version=1.0.0; charset=utf-8"
    }
  }

  /// - Parameter accept: the scraper's `Accept` header, with its preferences (RFC 9110 §12.5.1).
  package init(accept: String?) {
    var weights: [String: Double] = [:]
    for entry in (accept ?? "").split(separator: ",") {
      let parts = entry.split(separator: ";").map { $0.filter { $0 != " " } }
      let weight = parts.first { $0.hasPrefix("q=") }.map { Double($0.dropFirst(2)) ?? 0 } ?? 1
      guard let type = parts.first?.lowercased() else { continue }
      weights[type] = max(weights[type] ?? 0, weight)
    }
    let openMetrics = weights["application/openmetrics-text"] ?? 0
    self = openMetrics > 0 && openMetrics >= weights["text/plain"] ?? 0 ? .openMetrics : .text
  }
}

/// The samples that a scrape callback reports. They last for this scrape only.
package struct ScrapeSamples {
  struct Family {
    let kind: MetricKind
    var samples: [String: Double] = [:]
  }

  private let limits: PrometheusRegistry.Limits
  private(set) var families: [String: Family] = [:]

  init(limits: PrometheusRegistry.Limits) {
    self.limits = limits
  }

  /// The value of something that goes up and down.
  package mutating func gauge(_ name: String, _ value: Double, dimensions: [(String, String)] = []) {
    self.add(name, dimensions, value, kind: .gauge)
  }

  /// The value of something that only grows while the process lives.
  package mutating func counter(_ name: String, _ value: Double, dimensions: [(String, String)] = []) {
    self.add(name, dimensions, value, kind: .counter)
  }

  /// Bounded as registered metrics are. The first kind of a name counts, the last value of a series.
  private mutating func add(_ name: String, _ dimensions: [(String, String)], _ value: Double, kind: MetricKind) {
    let name = MetricName.sanitized(name)
    let labels = self.limits.labels(dimensions)
    guard self.admits(name, labels, kind: kind) else { return }
    // The family changes in place, because a copy of it would copy all of its samples.
    self.families[name, default: Family(kind: kind)].samples[labels] = value
  }

  private func admits(_ name: String, _ labels: String, kind: MetricKind) -> Bool {
    guard let family = self.families[name] else { return self.families.count < self.limits.families }
    return family.kind == kind && (family.samples[labels] != nil || family.samples.count < self.limits.seriesPerFamily)
  }
}
