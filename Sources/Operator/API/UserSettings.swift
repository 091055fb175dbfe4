import KubernetesClient

/// The settings of a ProgLogUser other than its rules.
struct UserSettings: Sendable, Hashable {
  /// How its Kafka clients identify themselves.
  enum Authentication: String, CaseIterable {
    case certificate = "Certificate"
    case password = "Password"
  }

  /// In bytes a second; nil: no limit of its own.
  struct Quotas: Sendable, Hashable {
    var produceRate: Int64?
    var consumeRate: Int64?
  }

  var authentication = Authentication.certificate
  var quotas = Quotas()
  /// Labels and annotations of its Secret.
  var secret = ProgLogSpec.Metadata()
  var asksForAdoption = false
  /// The first part of the spec that cannot be used. The other parts apply: a wrong label must not cost a running client its rights.
  var problem: InvalidSpec?
}

extension UserSettings {
  init(of resource: KubernetesObject) {
    var problems: [InvalidSpec] = []
    func read<Value>(_ part: (SpecReader) throws(InvalidSpec) -> Value?) -> Value? {
      do { return try part(SpecReader(resource.content["spec"], at: "spec")) } catch { problems.append(error) }
      return nil
    }
    let authentication: Authentication? = read { spec throws(InvalidSpec) in try spec.choice("authentication") }
    let quotas = read { spec throws(InvalidSpec) in try Quotas(spec.object("quotas")) }
    let secret = read { spec throws(InvalidSpec) in try ProgLogSpec.Metadata(ofSecret: spec.object("secret")) }
    self.init(
      authentication: authentication ?? .certificate, quotas: quotas ?? Quotas(),
      secret: secret ?? ProgLogSpec.Metadata(), asksForAdoption: resource.asksForAdoption, problem: problems.first)
  }
}

extension ProgLogSpec.Metadata {
  init(ofSecret reader: SpecReader) throws(InvalidSpec) {
    self.init(labels: try reader.labels("labels"), annotations: try reader.annotations("annotations"))
  }
}

extension UserSettings.Quotas {
  /// Up to 1 PiB, which is there to catch a wrong unit.
  private static let rates: ClosedRange<Int64> = 1...(1 << 50)

  fileprivate init(_ reader: SpecReader) throws(InvalidSpec) {
    self.init(
      produceRate: try reader.byteCount("produceRate", in: Self.rates),
      consumeRate: try reader.byteCount("consumeRate", in: Self.rates))
  }
}
