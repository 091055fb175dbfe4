import Broker
import KafkaProtocol
import LogFormat
import ReplicatedState

extension KafkaHandlers {
  func describeQuotas(_ request: DescribeClientQuotasRequest, _ call: KafkaCall) {
    readAccess(.quotas, request, call) { table, response throws(KafkaFailure) in
      let filter = try QuotaFilter(request)
      response.entries = table.quotas.filter { filter.selects($0.entity) }.map { entity, values in
        .with {
          $0.entity = entity.parts.map { type, name in
            .with {
              $0.type = type
              if case .named(let name) = name { $0.name = name.text }
            }
          }
          $0.values = values.map { key, value in .with { ($0.key, $0.value) = (key.name, value) } }
        }
      }
    }
  }

  /// Each entity is changed as a whole, or not at all.
  func alterQuotas(_ request: AlterClientQuotasRequest, _ call: KafkaCall) {
    call.work.compute(rows: request.entries.count) {
      var wanted = request.entries
      let repeated = wanted.removeRepeated { Set($0.entity) }
      let entries = wanted.map { entry in
        Result { () throws(KafkaFailure) in
          guard !repeated.contains(Set(entry.entity)) else { throw .namedTwice("this entity") }
          return try Self.quotas(of: entry)
        }
      }
      return (wanted, entries)
    } then: { [self] wanted, entries in
      let valid = entries.flatMap { (try? $0.get()) ?? [] }
      broker.accessAdmin.changeQuotas(valid, onlyChecks: request.onlyChecks, for: call.caller) { outcome in
        var response = AlterClientQuotasRequest.Response()
        response.results = zip(wanted, entries).map { entry, decoded in
          .with {
            $0.entity = entry.entity
            $0.refuse(ifFailed: outcome, or: decoded)
          }
        }
        call.answer(AlterClientQuotasRequest.self, response)
      }
    }
  }

  private static func quotas(
    of entry: AlterClientQuotasRequest.Entry
  ) throws(KafkaFailure) -> [(entity: QuotaEntity, key: QuotaKey, value: Double?)] {
    var entity = QuotaEntity()
    for part in entry.entity {
      let path = try QuotaEntity.path(of: part.type)
      guard entity[keyPath: path] == .absent else {
        throw KafkaFailure(.invalidRequest, "the entity has \(part.type) twice")
      }
      entity[keyPath: path] = part.name.map { .named(ExactText($0)) } ?? .byDefault
    }
    if let problem = entity.problem { throw KafkaFailure(.invalidRequest, problem) }
    var keys = Set<QuotaKey>()
    return try entry.operations.map { operation throws(KafkaFailure) in
      guard let key = QuotaKey(name: operation.key) else {
        let known = QuotaKey.allCases.map(\.name).joined(separator: ", ")
        throw KafkaFailure(.invalidRequest, "\"\(operation.key.prefix(64))\" is no quota; there are \(known)")
      }
      guard keys.insert(key).inserted else { throw KafkaFailure(.invalidRequest, "the entity has \(key.name) twice") }
      let value = operation.removes ? nil : operation.value
      if let problem = AccessChange.quota(entity, key, value).problem { throw KafkaFailure(.invalidRequest, problem) }
      return (entity, key, value)
    }
  }
}

/// The entities that a DescribeClientQuotas request asks for.
private struct QuotaFilter {
  /// The parts that an entity must have; nil: with any name, or as the default.
  private var wanted: [WritableKeyPath<QuotaEntity, QuotaEntity.Name>: QuotaEntity.Name?] = [:]
  private let isStrict: Bool

  init(_ request: DescribeClientQuotasRequest) throws(KafkaFailure) {
    isStrict = request.isStrict
    for component in request.components {
      let name: QuotaEntity.Name?
      switch (component.matchType, component.match) {
      case (0, let match?): name = .named(ExactText(match))
      case (1, nil): name = .byDefault
      case (2, nil): name = nil
      default: throw KafkaFailure(.invalidRequest, "match type 0 needs a name, and types 1 and 2 take none")
      }
      // As in Kafka, where a later release may know more types.
      let unknown: KafkaErrorCode = component.type.isEmpty ? .invalidRequest : .unsupportedVersion
      guard wanted.updateValue(name, forKey: try QuotaEntity.path(of: component.type, orElse: unknown)) == nil else {
        throw KafkaFailure(.invalidRequest, "the filter has \(component.type) twice")
      }
    }
    guard wanted[\.ip] == nil || wanted.count == 1 else {
      throw KafkaFailure(.invalidRequest, "no quota is of both an ip and a user or client-id: ask for one of them")
    }
  }

  func selects(_ entity: QuotaEntity) -> Bool {
    (!isStrict || entity.parts.count == wanted.count)
      && wanted.allSatisfy { path, name in
        name.map { entity[keyPath: path] == $0 } ?? (entity[keyPath: path] != .absent)
      }
  }
}

extension QuotaEntity {
  fileprivate static func path(
    of type: String, orElse code: KafkaErrorCode = .invalidRequest
  ) throws(KafkaFailure) -> WritableKeyPath<QuotaEntity, Name> {
    guard let path = path(ofType: type) else {
      throw KafkaFailure(code, "\"\(type.prefix(64))\" is no entity type; there are user, client-id and ip")
    }
    return path
  }
}
