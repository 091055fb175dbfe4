import Authorization
import ReplicaInterface
import ReplicatedState

extension ClientQuota {
  /// By Kafka's precedence: the user, then the default user, then no user; for each, the client ID, the default one, then none.
  /// nil: there is none. Nodes and administrators have none.
  init?(_ direction: UsageMeter.Direction, of caller: Caller, in table: AccessTable) {
    guard caller.identity?.profile ?? .client == .client else { return nil }
    let key: QuotaKey = direction == .produce ? .producerByteRate : .consumerByteRate
    let (user, id) = (caller.user ?? Principal.anonymousName, caller.clientID ?? "")
    func rate(_ user: QuotaEntity.Name, _ client: QuotaEntity.Name) -> Int? {
      table.quota(key, of: QuotaEntity(user: user, clientID: client)).map { max(1, Int(exactly: $0.rounded()) ?? .max) }
    }
    func quota(of name: QuotaEntity.Name) -> (UsageScope, Int)? {
      if !id.isEmpty, let rate = rate(name, .named(ExactText(id))) ?? rate(name, .byDefault) {
        // A bucket keeps its key, and an ID may have 32 KiB.
        let id =
          id.utf8.count <= ACL.maximumNameBytes
          ? id : String(decoding: id.utf8.prefix(ACL.maximumNameBytes), as: UTF8.self)
        return (.client(id, user: name == .absent ? nil : user), rate)
      }
      return rate(name, .absent).map { (.user(user), $0) }
    }
    let named =
      quota(of: .named(ExactText(user)))
      ?? caller.identity?.certificateSubject.flatMap { quota(of: .named(ExactText($0))) }
      ?? caller.identity?.javaSubject.flatMap { quota(of: .named(ExactText($0))) }
    guard let found = named ?? quota(of: .byDefault) ?? quota(of: .absent) else { return nil }
    self.init(scope: found.0, rate: found.1)
  }
}
