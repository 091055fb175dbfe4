import KafkaProtocol
import LogFormat
import ReplicatedState

/// Lets a user read a topic, and takes the right away while the user has connections to all nodes. Then it does so for another user.
final class AccessAdministrator {
  private let context: ClientContext
  private let client: KafkaClient
  private var users = 0

  init(_ context: ClientContext) {
    self.context = context
    client = KafkaClient("access", context)
  }

  func start() {
    guard !context.isFinishing else { return client.close() }
    users += 1
    let reader = GuardedReader(user: "user-\(users)", context)
    // Its connections begin without the right, or with it.
    let isEarly = context.oneIn(2)
    if isEarly { reader.start() }
    context.pause { [self] in
      reader.isGrantRequested = true
      create(.allow, for: reader.user) { [self] isRetry in
        reader.grantedBy = context.world.commitIndex
        if !isEarly { reader.start() }
        // A late copy of CreateAcls would bring back a deleted ACL, but cannot override a denial.
        context.pause { [self] in withdraw(from: reader, byDenial: isRetry || context.oneIn(4)) }
      }
    }
  }

  private func withdraw(from reader: GuardedReader, byDenial: Bool) {
    reader.isWithdrawalRequested = true
    let finish = { [self] in
      client.note("has withdrawn the right of \(reader.user) by entry \(context.world.commitIndex)")
      reader.withdrawn(by: context.world.commitIndex)
      context.world.schedule(in: context.milliseconds(100...600)) { [self] in
        reader.close()
        start()
      }
    }
    guard !byDenial else { return create(.deny, for: reader.user) { _ in finish() } }
    var filter = ACLFilterFields.with { $0.principal = ACL.userPrefix + reader.user }
    // Kafka's number for any value.
    (filter.resourceType, filter.patternType, filter.operation, filter.permission) = (1, 1, 1, 1)
    client.retry(DeleteACLsRequest.with { $0.filters = [filter] }, to: .anyNode) { [self] _, error, _ in
      if error == .none { finish() } else { client.unexpected(error, from: .deleteACLs) }
    }
  }

  private func create(_ permission: ACL.Permission, for user: String, then next: @escaping (_ isRetry: Bool) -> Void) {
    client.createACL(permission, .read, of: GuardedReader.partition.topic, for: user, then: next)
  }
}

extension KafkaClient {
  func createACL(
    _ permission: ACL.Permission, _ operation: ACL.Operation, of topic: String, for user: String,
    then next: @escaping (_ isRetry: Bool) -> Void
  ) {
    var acl = CreateACLsRequest.Creation()
    (acl.resource.type, acl.resource.name) = (ACL.ResourceType.topic.rawValue, topic)
    acl.resource.patternType = context.pick(ACL.PatternType.allCases).rawValue
    (acl.entry.principal, acl.entry.host) = (ACL.userPrefix + user, "*")
    (acl.entry.operation, acl.entry.permission) = (operation.rawValue, permission.rawValue)
    retry(CreateACLsRequest.with { $0.creations = [acl] }, to: .anyNode) { [self] _, error, isRetry in
      if error == .none { next(isRetry) } else { unexpected(error, from: .createACLs) }
    }
  }
}
