import KubernetesClient

/// The status entries and the events that tell people about deletions.
extension DeletionPlan {
  struct Event {
    var severity: EventRecorder.Severity
    var reason: String
    var message: String
    /// The resource whose team gets the event too.
    var resource: ObjectKey?
  }

  /// Returns the status of a log with this plan's pending deletions.
  func status(of log: KubernetesObject) -> LogStatus {
    var status = LogStatus(of: log)
    switch kind {
    case .topic:
      let entries = pending.map { deletion in
        var entry = StatusObject<LogSchema.TopicDeletion>()
        entry.topic = deletion.name
        entry.resource = "\(deletion.resource)"
        entry.time = StatusTime(seconds: deletion.time)
        entry.message = announcement(of: deletion, in: log.key)
        return entry
      }
      status.pendingDeletions = entries.isEmpty ? nil : entries
    case .queue:
      let entries = pending.map { deletion in
        var entry = StatusObject<LogSchema.QueueDeletion>()
        entry.queue = deletion.name
        entry.resource = "\(deletion.resource)"
        entry.time = StatusTime(seconds: deletion.time)
        entry.message = announcement(of: deletion, in: log.key)
        return entry
      }
      status.pendingQueueDeletions = entries.isEmpty ? nil : entries
    }
    return status
  }

  /// Returns the events for deletions that are new or called off.
  func events(after announced: [PendingDeletion], in log: ObjectKey) -> [Event] {
    let known = Set(announced)
    let warnings = pending.filter { !known.contains($0) }.map {
      event(.warning, "DeletionPending", announcement(of: $0, in: log), for: $0.resource)
    }
    let because = "a \(kind.resourceType.kind) names it again"
    return warnings + calledOff.map { event(keeping: $0.name, because: because, for: $0.resource) }
  }

  /// Returns the event for a settlement that was attempted. A mark that could not be removed has none, because the next pass tries again.
  func event(for settlement: Settlement, failure: String?, _ grants: Grants) -> Event? {
    switch (settlement, failure) {
    case (.keep, .some): return nil
    case (.keep(let object, let because), nil):
      // A queue's workers can write any owner, and must not cause events in other teams' namespaces that way.
      let mayBeForged = kind == .queue && !grants.allows(object.name, to: object.owner.namespace)
      return event(keeping: object.name, because: because, for: mayBeForged ? nil : object.owner)
    case (.delete(let object), let failure?):
      let message =
        "the deletion of \(kind) '\(object.name)' has failed (\(failure)): if the \(kind) stays and status.\(kind.pendingField) no "
        + "longer lists it, run 'logctl \(kind)s delete \(object.name)'"
      return event(.warning, "DeletionFailed", message, for: object.owner)
    case (.delete(let object), nil):
      let message =
        "deleted \(kind) '\(object.name)' and its \(kind.contents), as \(kind.resourceType.kind) \(object.owner) had asked"
      return event(.normal, "Deleted", message, for: object.owner)
    }
  }

  private func announcement(of deletion: PendingDeletion, in log: ObjectKey) -> String {
    """
    \(kind) '\(deletion.name)' and its \(kind.contents) will be deleted at \(deletion.timeText), because \
    \(kind.resourceType.kind) \(deletion.resource) had whenDeleted: Delete and is gone or names another \(kind). To keep it, \
    apply that resource again, or run: kubectl annotate --overwrite proglog \(log.name) -n \(log.namespace) \
    \(kind.keepAnnotation)=\(deletion.name)
    """
  }

  private func event(keeping name: String, because: String, for resource: ObjectKey?) -> Event {
    event(.normal, "Kept", "\(kind) '\(name)' will not be deleted, because \(because)", for: resource)
  }

  private func event(
    _ severity: EventRecorder.Severity, _ reason: String, _ message: String, for resource: ObjectKey?
  ) -> Event {
    Event(severity: severity, reason: kind.reasonPrefix + reason, message: message, resource: resource)
  }
}

extension PendingDeletion {
  fileprivate var timeText: String { OperatorClock { [time] in time }.text() }
}
