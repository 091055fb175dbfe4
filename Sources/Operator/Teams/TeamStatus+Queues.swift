import KubernetesClient

/// `status` of a ProgLogQueue. It has no counts of records, which would have to be written for as long as the queue works.
extension TeamStatus {
  private static let blockedReason = "Blocked"

  /// - Parameter failure: the reason why the verdict's change was not made.
  static func status(
    ofQueue resource: KubernetesObject, _ verdict: QueuePlan.Verdict, clusterID: String, failure: String?, now: String
  ) -> JSONValue {
    var status = QueueStatus(of: resource)
    var condition: Condition
    switch verdict {
    case .refused(let refusal): return self.status(of: resource, refusal, now: now)
    case .changing(let change): condition = self.condition(making: "\(change)", failure: failure)
    case .held(let change): condition = self.condition(holding: "\(change)")
    case .served(let queue, let outside):
      condition = self.condition(of: queue, topicsOutsideSpec: outside, isPaused: resource.isPaused)
      status.queue = queue.name
      status.clusterID = clusterID
    }
    // The servers' texts can have figures that move, and each write of the status starts another pass.
    if failure != nil || condition.reason == blockedReason,
      status.observedGeneration == resource.generation,
      let previous = status.ready?.message,
      previous.split(whereSeparator: \.isNumber) == condition.message.split(whereSeparator: \.isNumber)
    {
      condition.message = previous
    }
    return finish(&status, condition, resource, now: now)
  }

  private static func condition(
    of queue: ObservedQueue, topicsOutsideSpec outside: [String], isPaused: Bool
  ) -> Condition {
    let name = "queue '\(queue.name)'"
    if let problem = queue.problem { return Condition(.ready, false, blockedReason, "\(name) is blocked: \(problem)") }
    if isPaused {
      return Condition(
        .ready, true, pausedReason,
        "\(name) is neither changed nor deleted while the annotation \(Names.pausedAnnotation) is set")
    }
    if outside.isEmpty { return Condition(.ready, true, "Serving", "\(name) is as the spec asks") }
    let topics = outside.prefix(QueueSpec.mostTopics).joined(separator: ", ")
    return Condition(
      .ready, true, outsideSpecReason,
      "\(name) also has topics that the spec does not name: \(topics). Add them to spec.topics, or stop the workers and discard the "
        + "queue's progress in them with 'logctl queues alter \(queue.name) --remove-topic TOPIC'")
  }
}
