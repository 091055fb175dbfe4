import KubernetesClient

/// The plan for a log's topics or queues, as far as their deletion needs to know it.
protocol OwnedObjectPlan {
  associatedtype Input: OwnedObjectInput
  associatedtype Change: CustomStringConvertible

  init(_ input: Input)

  var deletions: DeletionPlan { get }

  /// Returns the status of the log with all that the plan must record before it is carried out.
  func status(of log: KubernetesObject) -> LogStatus

  /// Returns the change that removes an object's mark for deletion and leaves its owner.
  static func unmarking(_ object: MarkedObject) -> Change
  static func deleting(_ object: MarkedObject) -> Change
}

extension OwnedObjectPlan {
  /// Returns the changes that carry out a settlement. Each needs those before it.
  ///
  /// An object loses its mark before it is deleted, so that one mark allows one attempt. Otherwise a topic would be deleted again after
  /// somebody undeletes it, and a queue that was spared for its workers would be deleted while they restart.
  static func changes(for settlement: DeletionPlan.Settlement) -> [Change] {
    switch settlement {
    case .keep(let object, _): [unmarking(object)]
    case .delete(let object): [unmarking(object), deleting(object)]
    }
  }
}

/// The part of a plan's input that deletions depend on.
protocol OwnedObjectInput {
  var log: KubernetesObject { get }
  /// The resources of the kind. Those that name another log are known for listed namespaces only.
  var resources: [KubernetesObject] { get set }
  /// The namespaces whose resources are from the API server itself rather than a cache. The value is false if it refused to list them.
  var listed: [String: Bool] { get set }
  /// The deletions that have been announced.
  var pending: [PendingDeletion] { get }
  /// The present time, in seconds since 1970.
  var time: Int64 { get }
  /// The time between the announcement and the deletion, in seconds.
  var grace: Int64 { get }
}

extension OwnedObjectInput {
  /// - Parameter items: the resources that the API server has in the namespace, or nil if the operator may not list them.
  mutating func confirm(_ namespace: String, _ items: [KubernetesObject]?) {
    listed[namespace] = items != nil
    guard let items else { return }
    resources = resources.filter { $0.namespace != namespace } + items.filter { $0.namespace == namespace }
  }
}
