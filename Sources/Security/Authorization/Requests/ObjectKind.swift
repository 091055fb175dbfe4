/// The kind of object that a request names. `produce` and `consume` apply to every kind, and each kind has narrower
/// actions that apply to it alone.
package enum ObjectKind: Sendable, Hashable, CaseIterable {
  case topic
  case group
  case transactionalID
}

extension Action {
  package static let produceTopic = Action("produce-topic")
  package static let consumeTopic = Action("consume-topic")
  package static let consumeGroup = Action("consume-group")
  package static let produceTransaction = Action("produce-transaction")
  package static let adminGroup = Action("admin-group")

  /// Earlier releases warn of a line that allows one of these, and refuse a line that denies one.
  package static let narrow: [Action] = [produceTopic, consumeTopic, consumeGroup, produceTransaction, adminGroup]

  /// The part of this action that is about one kind of object; nil if it has none.
  package func narrowed(to kind: ObjectKind) -> Action? {
    switch kind {
    case .topic: self == .produce ? .produceTopic : self == .consume ? .consumeTopic : nil
    case .group: self == .consume ? .consumeGroup : self == .admin ? .adminGroup : nil
    case .transactionalID: self == .produce ? .produceTransaction : nil
    }
  }

  /// The inverse of ``narrowed(to:)``.
  package var broadened: (action: Action, kind: ObjectKind)? {
    for kind in ObjectKind.allCases {
      if let action = Self.known.first(where: { $0.narrowed(to: kind) == self }) { return (action, kind) }
    }
    return nil
  }
}
