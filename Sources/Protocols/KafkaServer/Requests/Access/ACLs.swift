import Broker
import KafkaProtocol
import LogFormat
import ReplicatedState

extension KafkaHandlers {
  func describeACLs(_ request: DescribeACLsRequest, _ call: KafkaCall) {
    readAccess(.acls, request, call) { table, response throws(KafkaFailure) in
      for acl in table.acls.selected(by: try ACLFilter(request.filter)) {
        let resource = ACLResourceFields(acl)
        if response.resources.last?.resource != resource { response.resources.append(.with { $0.resource = resource }) }
        response.resources[response.resources.count - 1].entries.append(ACLEntryFields(acl))
      }
    }
  }

  /// Those that are valid are added together.
  func createACLs(_ request: CreateACLsRequest, _ call: KafkaCall) {
    call.work.compute(rows: request.creations.count) {
      request.creations.map { creation in Result { () throws(KafkaFailure) in try ACL(creation) } }
    } then: {
      self.create($0, call)
    }
  }

  private func create(_ acls: [Result<ACL, KafkaFailure>], _ call: KafkaCall) {
    broker.accessAdmin.add(acls.compactMap { try? $0.get() }, for: call.caller) { outcome in
      call.answer(CreateACLsRequest.self, rows: acls.count) {
        .with { $0.results = acls.map { acl in .with { $0.refuse(ifFailed: outcome, or: acl) } } }
      }
    }
  }

  func deleteACLs(_ request: DeleteACLsRequest, _ call: KafkaCall) {
    let filters = request.filters.map { filter in Result { () throws(KafkaFailure) in try ACLFilter(filter) } }
    broker.accessAdmin.removeACLs(filters.compactMap { try? $0.get() }, for: call.caller) { outcome in
      let count = (try? outcome.get())?.reduce(0) { $0 + $1.count } ?? 0
      call.answer(DeleteACLsRequest.self, rows: filters.count + count) {
        var (response, removed) = (DeleteACLsRequest.Response(), ((try? outcome.get()) ?? [])[...])
        for filter in filters {
          var result = DeleteACLsRequest.Result.with { $0.refuse(ifFailed: outcome, or: filter) }
          if result.error == .none, let acls = removed.popFirst() {
            result.deleted = acls.map { acl in .with { ($0.resource, $0.entry) = (.init(acl), .init(acl)) } }
          }
          response.results.append(result)
        }
        return response
      }
    }
  }
}

/// - Parameter field: for the message.
private func decode<Value: RawRepresentable<Int8>>(_ number: Int8, _ field: String) throws(KafkaFailure) -> Value {
  guard let value = Value(rawValue: number) else {
    throw KafkaFailure(.invalidRequest, "\(number) is no \(field) of an ACL")
  }
  return value
}

extension ACL {
  fileprivate init(_ creation: CreateACLsRequest.Creation) throws(KafkaFailure) {
    let (resource, entry) = (creation.resource, creation.entry)
    self.init(
      try decode(entry.permission, "permission"), principal: entry.principal, host: entry.host,
      try decode(entry.operation, "operation"), on: try decode(resource.type, "resource type"), resource.name,
      try decode(resource.patternType, "pattern type"))
    if let problem { throw KafkaFailure(.invalidRequest, problem) }
  }
}

extension ACLFilter {
  private static let (any, match): (Int8, Int8) = (1, 2)

  fileprivate init(_ fields: ACLFilterFields) throws(KafkaFailure) {
    self.init()
    name = fields.name.map { ExactText($0) }
    principal = fields.principal.map { ExactText($0) }
    host = fields.host.map { ExactText($0) }
    if fields.resourceType != Self.any { resourceType = .some(try decode(fields.resourceType, "resource type")) }
    if fields.operation != Self.any { operation = .some(try decode(fields.operation, "operation")) }
    if fields.permission != Self.any { permission = .some(try decode(fields.permission, "permission")) }
    if fields.patternType != Self.any {
      pattern = fields.patternType == Self.match ? .match : .only(try decode(fields.patternType, "pattern type"))
    }
  }
}

extension ACLResourceFields {
  fileprivate init(_ acl: ACL) {
    self.init()
    (type, name, patternType) = (acl.resourceType.rawValue, acl.name.text, acl.patternType.rawValue)
  }
}

extension ACLEntryFields {
  fileprivate init(_ acl: ACL) {
    self.init()
    (principal, host) = (acl.principal.text, acl.host.text)
    (operation, permission) = (acl.operation.rawValue, acl.permission.rawValue)
  }
}
