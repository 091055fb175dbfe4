import Authorization
package import Broker
import FoundationEssentials
import LogFormat
import MirrorMessages
import NIOCore
import ProgLogAPI
package import RPCServer
import ReplicatedState
import SwiftProtobuf

/// `proglog.admin.v1.Access`, served on the event loop that owns the log.
package struct AccessService: Sendable {
  package static let name = "proglog.admin.v1.Access"

  let admin: AccessAdmin
  let longWork: LongWork

  package init(admin: AccessAdmin, longWork: LongWork) {
    self.admin = admin
    self.longWork = longWork
  }

  package var methods: [RPCMethod] {
    [
      .unary("/\(Self.name)/ListAcls", decoding: listACLs), .unary("/\(Self.name)/CreateAcls", decoding: createACLs),
      .unary("/\(Self.name)/DeleteAcls", decoding: deleteACLs), .unary("/\(Self.name)/ListUsers", decoding: listUsers),
      .unary("/\(Self.name)/SetUser", decoding: setUser), .unary("/\(Self.name)/DeleteUser", decoding: deleteUser),
      .unary("/\(Self.name)/ListQuotas", decoding: listQuotas), .unary("/\(Self.name)/SetQuotas", decoding: setQuotas),
      .unary("/\(Self.name)/CheckAccess", decoding: check),
    ]
  }

  @Sendable private func listACLs(_ request: Proglog_Admin_V1_ListAclsRequest, _ call: RPCCall) throws(RPCStatus) {
    let filter = try ACLFilter(request.filter)
    admin.read(.acls, for: call.caller) { result in
      answer(call, result, rows: \.rows) { table in
        Proglog_Admin_V1_ListAclsResponse.with { $0.acls = table.acls.selected(by: filter).map { .init($0) } }
      }
    }
  }

  @Sendable private func createACLs(_ request: Proglog_Admin_V1_CreateAclsRequest, _ call: RPCCall) throws(RPCStatus) {
    let acls = try request.acls.map { message throws(RPCStatus) in try ACL(message) }
    admin.add(acls, for: call.caller) { answer(call, $0) { Proglog_Admin_V1_CreateAclsResponse() } }
  }

  @Sendable private func deleteACLs(_ request: Proglog_Admin_V1_DeleteAclsRequest, _ call: RPCCall) throws(RPCStatus) {
    let filters = try request.filters.map { message throws(RPCStatus) in try ACLFilter(message) }
    admin.removeACLs(filters, for: call.caller) { result in
      answer(call, result, rows: { $0.joined().count }, isChange: true) { removed in
        Proglog_Admin_V1_DeleteAclsResponse.with { $0.deleted = removed.joined().map { .init($0) } }
      }
    }
  }

  @Sendable private func listUsers(_ request: Proglog_Admin_V1_ListUsersRequest, _ call: RPCCall) {
    admin.read(.users, for: call.caller) { result in
      answer(call, result, rows: \.rows) { table in
        Proglog_Admin_V1_ListUsersResponse.with { $0.users = table.users.map { .init($0, in: table) } }
      }
    }
  }

  @Sendable private func setUser(_ request: Proglog_Admin_V1_SetUserRequest, _ call: RPCCall) throws(RPCStatus) {
    var credentials: [ScramMechanism: ScramCredential] = [:]
    for message in request.user.credentials {
      let mechanism: ScramMechanism = try required(message.mechanism, "mechanism")
      let credential = ScramCredential(
        salt: Array(message.salt), iterations: Int(message.iterations), storedKey: Array(message.storedKey),
        serverKey: Array(message.serverKey))
      guard credentials.updateValue(credential, forKey: mechanism) == nil else {
        throw RPCStatus(.invalidArgument, "credentials: there are two for \(mechanism)")
      }
    }
    guard !credentials.isEmpty else {
      throw RPCStatus(.invalidArgument, "credentials: give one at least, or call DeleteUser")
    }
    admin.replaceUser(request.user.name, with: credentials, for: call.caller) {
      answer(call, $0) { Proglog_Admin_V1_SetUserResponse() }
    }
  }

  @Sendable private func deleteUser(_ request: Proglog_Admin_V1_DeleteUserRequest, _ call: RPCCall) {
    admin.replaceUser(request.name, with: [:], for: call.caller) {
      answer(call, $0) { Proglog_Admin_V1_DeleteUserResponse() }
    }
  }

  @Sendable private func listQuotas(_ request: Proglog_Admin_V1_ListQuotasRequest, _ call: RPCCall) {
    admin.read(.quotas, for: call.caller) { result in
      answer(call, result, rows: \.rows) { table in
        var response = Proglog_Admin_V1_ListQuotasResponse()
        for (entity, values) in table.quotas {
          for (key, value) in values { response.quotas.append(.init(entity, key, value)) }
        }
        return response
      }
    }
  }

  @Sendable private func setQuotas(_ request: Proglog_Admin_V1_SetQuotasRequest, _ call: RPCCall) throws(RPCStatus) {
    var quotas: [(entity: QuotaEntity, key: QuotaKey, value: Double?)] = []
    for message in request.quotas {
      guard let entity = QuotaEntity(parts: message.parts) else {
        throw RPCStatus(.invalidArgument, "entity: it takes the types user, client-id and ip, each at most once")
      }
      guard let key = QuotaKey(name: message.key) else {
        throw RPCStatus(.invalidArgument, "key: use one of \(QuotaKey.allCases.map(\.name).joined(separator: ", "))")
      }
      let value = message.hasValue ? message.value : nil
      if let problem = AccessChange.quota(entity, key, value).problem { throw RPCStatus(.invalidArgument, problem) }
      quotas.append((entity, key, value))
    }
    admin.changeQuotas(quotas, onlyChecks: false, for: call.caller) {
      answer(call, $0) { Proglog_Admin_V1_SetQuotasResponse() }
    }
  }

  @Sendable private func check(_ request: Proglog_Admin_V1_CheckAccessRequest, _ call: RPCCall) throws(RPCStatus) {
    let type: ACL.ResourceType = try required(request.resourceType, "resource_type")
    let name = type == .cluster ? ACL.clusterName : request.name
    guard (1...ACL.maximumNameBytes).contains(name.utf8.count) else {
      throw RPCStatus(.invalidArgument, "name: give the resource's name, of at most \(ACL.maximumNameBytes) bytes")
    }
    guard var identity = Identity(subject: Subject(request.user), profile: .client) else {
      throw RPCStatus(.invalidArgument, "user: it is empty, too long, or has control characters")
    }
    if !request.certificateSubject.isEmpty { identity.certificateSubject = request.certificateSubject }
    let user = Caller(identity: identity, address: try? SocketAddress(ipAddress: request.host, port: 0))
    guard request.host.isEmpty || user.address != nil else {
      throw RPCStatus(.invalidArgument, "host: give an IP address, or leave it empty")
    }
    admin.review(for: call.caller) { [identity] result in
      answer(call, result, rows: \.rows) { review in
        var response = Proglog_Admin_V1_CheckAccessResponse()
        response.acls = review.acls(of: identity, on: type, name).map { .init($0) }
        response.decisions = review.decisions(for: user, on: type, name).map { right, isAllowed, reason in
          .with {
            $0.right = right.title
            $0.operation = .init(rawValue: Int(right.rule.operation.rawValue)) ?? .unspecified
            $0.allowed = isAllowed
            $0.reason = reason
          }
        }
        return response
      }
    }
  }

  /// - Parameter isChange: the call has had its effect, so it is not refused for the size of its answer.
  private func answer<Value: Sendable>(
    _ call: RPCCall, _ result: Result<Value, BrokerError>, rows: (Value) -> Int = { _ in 0 }, isChange: Bool = false,
    with response: @escaping @Sendable (Value) -> some SwiftProtobuf.Message
  ) {
    let request = isChange ? longWork.request(of: call.caller) : longWork.request(for: call)
    call.respond(as: request, rows: (try? result.get()).map(rows) ?? 0, from: { result }, response)
  }
}

/// The messages' enums and the table's both have Kafka's numbers.
private func required<Value: RawRepresentable<Int8>>(
  _ number: some SwiftProtobuf.Enum, _ field: String
) throws(RPCStatus) -> Value {
  guard let value = Int8(exactly: number.rawValue).flatMap({ Value(rawValue: $0) }) else {
    throw RPCStatus(
      .invalidArgument, "\(field): \(number.rawValue == 0 ? "it is missing" : "\(number.rawValue) is not valid here")")
  }
  return value
}

extension ACL {
  fileprivate init(_ message: Proglog_Admin_V1_Acl) throws(RPCStatus) {
    self.init(
      try required(message.permission, "permission"), principal: message.principal, host: message.host,
      try required(message.operation, "operation"), on: try required(message.resourceType, "resource_type"),
      message.name,
      try required(message.patternType, "pattern_type"))
  }
}

extension ACLFilter {
  fileprivate init(_ message: Proglog_Admin_V1_Acl) throws(RPCStatus) {
    self.init()
    if !message.name.isEmpty { name = ExactText(message.name) }
    if !message.principal.isEmpty { principal = ExactText(message.principal) }
    if !message.host.isEmpty { host = ExactText(message.host) }
    if message.resourceType != .unspecified {
      resourceType = .some(try required(message.resourceType, "resource_type"))
    }
    if message.operation != .unspecified { operation = .some(try required(message.operation, "operation")) }
    if message.permission != .unspecified { permission = .some(try required(message.permission, "permission")) }
    if message.patternType != .unspecified {
      pattern = message.patternType == .match ? .match : .only(try required(message.patternType, "pattern_type"))
    }
  }
}

extension Proglog_Admin_V1_ScramUser {
  /// Without salts and keys.
  fileprivate init(_ user: String, in table: AccessTable) {
    self.init()
    name = user
    credentials = table.credentials(of: user).map { mechanism, credential in
      .with {
        $0.mechanism = .init(rawValue: Int(mechanism.rawValue)) ?? .unspecified
        $0.iterations = UInt32(clamping: credential.iterations)
      }
    }
  }
}
