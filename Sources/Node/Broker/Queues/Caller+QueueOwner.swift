import Authorization

extension Caller {
  /// The operator creates the queues of all namespaces, which must not have one share between them. So a queue that an administrator
  /// creates for the owner `TEAM/NAME` is charged to `TEAM`. Other callers could get a new share for each queue that way.
  func team(ofQueueOwner owner: String) -> String? {
    guard identity?.profile == .admin, let slash = owner.firstIndex(of: "/"), slash > owner.startIndex else {
      return nil
    }
    return String(owner[..<slash])
  }
}
