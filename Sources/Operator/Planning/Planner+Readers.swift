import KubernetesClient
import ProgLogClient

/// Does for the readers' pods what the StatefulSet's controller does for the voters'.
///
/// A pod whose role changes passes between the two while it runs, and is then restarted like any other with an older
/// template. Voters are always in the StatefulSet, so that they come back without an operator.
extension Planner {
  /// - Parameter canCreate: Whether the StatefulSet has the template that new pods are to get.
  func readers(_ situation: Situation, canCreate: Bool) -> [Step] {
    guard let size = situation.currentReplicas, situation.spec.readers > 0 || situation.builder.inputs.hasReaderPods
    else { return [] }
    let least = situation.leastReplicas
    return situation.ordinals.compactMap { ordinal in
      let isReader = ordinal >= least && situation.wanted.contains(ordinal) && !situation.spec.isHibernated
      guard let pod = situation.pod(ordinal) else {
        // It would get the template that is meant for the try of another server.
        let isOthersTry = situation.rollout.map { $0.isOpening && $0.currentTry?.pod != situation.podName(ordinal) }
        guard isReader, ordinal >= size, size > 0, canCreate, isOthersTry != true else { return nil }
        return createReader(ordinal, situation)
      }
      guard pod.isInReaderSet else {
        guard isReader, ordinal == size - 1, situation.isReader(pod.name) || situation.hasLeftCluster(ordinal),
          let owner = situation.readerOwner
        else { return nil }
        return handOver(pod, to: [owner], because: "it is a reader, and leaves the StatefulSet")
      }
      guard ordinal >= min(least, size) else {
        // The StatefulSet adopts a pod that has no owner.
        return handOver(pod, to: [], because: "it is to vote, and joins the StatefulSet")
      }
      return pod.isBeingDeleted ? nil : deleteReader(pod, ordinal, situation)
    }
  }

  private func handOver(_ pod: KubernetesObject, to owners: [JSONValue], because: String) -> Step {
    Step(
      action: .adopt(owners: owners, resourceVersion: pod.resourceVersion),
      object: ObjectReference(type: .pod, name: pod.name), reason: .adopted, because: because)
  }

  private func createReader(_ ordinal: Int, _ situation: Situation) -> Step? {
    guard let statefulSet = situation.statefulSet, let owner = situation.readerOwner else { return nil }
    let builder = situation.builder
    let claim = situation.claim(ordinal)
    let desired =
      claim == nil
      ? builder.readerClaim(ordinal, of: statefulSet) : builder.readerPod(ordinal, of: statefulSet, owner: owner)
    var step = Step(action: .create(desired), object: desired.reference, reason: .missing, because: "it does not exist")
    if situation.observation[.pod, situation.podName(ordinal)] != nil {
      step.heldBackBy = "Pod \(situation.podName(ordinal)), which has another owner, must be gone first"
    } else if claim != nil, builder.awaitsCertificate(ordinal, situation.observation) {
      step.heldBackBy = "Pod \(situation.podName(ordinal)) must have a certificate that everybody trusts first"
    } else if claim == nil, situation.isClaimTemplateBehind {
      step.heldBackBy = "the StatefulSet's claim template must match the other volumes first"
    } else if let claim, claim.isBeingDeleted || predecessor(of: claim, builder.identity) != nil {
      step.heldBackBy = "PersistentVolumeClaim \(claim.name), which is being deleted, must be gone first"
    }
    return step
  }

  private func deleteReader(_ pod: KubernetesObject, _ ordinal: Int, _ situation: Situation) -> Step? {
    func step(_ reason: Step.Reason, _ because: String) -> Step {
      Step(action: .delete(uid: pod.uid), object: situation.reference(pod: ordinal), reason: reason, because: because)
    }
    if situation.spec.isHibernated, situation.currentReplicas == 0 {
      return step(.hibernating, "spec.hibernated is true")
    }
    if !situation.wanted.contains(ordinal), situation.hasLeftCluster(ordinal) {
      return step(.scalingDown, "\(situation.spec.sizeClause) and the server has left the cluster")
    }
    // A kubelet that evicts a pod or shuts down leaves it in one of these phases for good.
    return ["Failed", "Succeeded"].contains(pod.status["phase"]?.string) ? step(.notReady, "it has ended") : nil
  }
}

extension Situation {
  /// The size below which the StatefulSet would lose a voter, or a pod that has not been handed over.
  var leastReplicas: Int {
    guard spec.readers > 0 || builder.inputs.hasReaderPods else { return max(spec.replicas, memberCeiling) }
    let recorded = (observation.status.members ?? []).filter { $0.role == .voter }.compactMap { $0.name }
    let voters = cluster.members.isEmpty ? recorded : cluster.voters.map(\.identity.name)
    let orphans = statefulSet == nil ? observation.all(.pod).filter { !$0.isInReaderSet }.map(\.name) : []
    return (voters + orphans).compactMap(ordinal(of:)).reduce(spec.replicas) { max($0, $1 + 1) }
  }

  /// The template of a server's next pod, if that will not be the StatefulSet's.
  func readerTemplate(_ ordinal: Int, from stored: StoredTemplate? = nil) -> JSONValue? {
    guard let statefulSet, !voting.contains(ordinal), pod(ordinal)?.isInReaderSet == true else { return .none }
    return builder.readerTemplate(from: stored ?? StoredTemplate(of: statefulSet))
  }

  fileprivate var readerOwner: JSONValue? {
    guard let owner = observation[.service, Names.readerSet(name)], !owner.isBeingDeleted else { return .none }
    return [
      "apiVersion": .string(ResourceType.service.apiVersion), "kind": .string(ResourceType.service.kind),
      "name": .string(owner.name), "uid": .string(owner.uid), "controller": true,
    ]
  }
}
