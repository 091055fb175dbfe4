import Authorization
import LogFormat
import ReplicaInterface
package import ReplicatedState

/// Topics that were deleted and can still be restored.
extension TopicAdmin {
  /// Those that the caller may see, by name, and the newest of a name first.
  package func deletedTopics(for caller: Caller, _ next: @escaping (Result<[Topic], BrokerError>) -> Void) {
    catalog.confirmEnd { [self] unconfirmed in
      if let unconfirmed { return next(.failure(unconfirmed)) }
      let shown = newestDeleted.filter { catalog.gate.allows(.seeTopic, on: $0.name.rawValue, to: caller) }
      next(.success(shown.sorted { $0.name < $1.name }))
    }
  }

  /// Checks access itself.
  ///
  /// - Parameter id: nil: the topic of that name that was deleted last. With an ID, the call can be repeated.
  package func undelete(
    _ name: TopicName, id: TopicID?, as newName: TopicName, for caller: Caller, completion: @escaping Completion
  ) {
    let text = "undelete topic \(name)" + (newName == name ? "" : " as \(newName)")
    do throws(BrokerError) {
      try catalog.gate.permit(.undeleteTopic, on: name.rawValue, to: caller)
      try catalog.gate.permit(.createTopic, on: newName.rawValue, to: caller)
      // Otherwise whoever may delete a topic could move its records to a name that they may read.
      if newName != name { try catalog.gate.permit(.readTopic, on: name.rawValue, to: caller) }
    } catch { return completion(.failure(error)) }
    catalog.confirmEnd { [self] unconfirmed in
      if let unconfirmed { return finish(text, caller, unconfirmed, completion) }
      guard let topic = newestDeleted.first(where: { $0.name == name && id ?? $0.id == $0.id }) else {
        if let id, catalog.table?.topic(id)?.name == newName { return completion(.success(())) }
        return finish(text, caller, .undelete(.notDeleted(name)), completion)
      }
      perform(TopicOperation(change: .undelete(id: topic.id, name: newName), text: text), for: caller) { result in
        completion(
          result.mapError { error in
            switch error {
            case .topic(.exists): .undelete(.nameTaken(newName, topic.id))
            case .topic(.unknownID), .topic(.idTaken): .undelete(.notDeleted(name))
            default: error
            }
          })
      }
    }
  }

  /// Deletes a topic for good, whether or not it was deleted before. Succeeds also if there is none. The caller checks access first.
  ///
  /// - Parameter id: the caller's right is to the name, so this may only narrow it.
  package func purge(_ name: TopicName, id: TopicID, for caller: Caller, completion: @escaping Completion) {
    let text = "purge topic \(name)"
    catalog.confirmEnd { [self] unconfirmed in
      if let unconfirmed { return finish(text, caller, unconfirmed, completion) }
      let topic = catalog.table?.topic(id) ?? newestDeleted.first { $0.id == id }
      guard topic?.name == name else { return completion(.success(())) }
      perform(TopicOperation(change: .delete(id: id), text: text), for: caller, completion: completion)
    }
  }

  /// Whether ``undelete(_:id:as:for:completion:)`` would find it, as far as this node knows.
  package func isRestorable(_ id: TopicID) -> Bool { newestDeleted.contains { $0.id == id } }

  private var newestDeleted: [Topic] { catalog.table?.deletedTopics.reversed() ?? [] }
}
