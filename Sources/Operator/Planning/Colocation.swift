import KubernetesClient

/// A node or a zone whose failure would stop the log, because it holds a quorum of the servers.
struct Colocation: Hashable {
  enum Domain: String, CaseIterable {
    case node
    case zone

    func name(of place: Place) -> String? { self == .node ? place.node : place.zone }
  }

  var domain: Domain
  var name: String
  var ordinals: [Int]
  /// The nodes or zones of all servers.
  var used: Set<String>

  /// Narrows a list of nodes to those that could end the colocation.
  func selectorOfAlternatives(_ pods: ProgLogSpec.PodSettings) -> String? {
    var terms = pods.nodeSelector.map { "\($0.key)=\($0.value)" }.sorted()
    if domain == .zone { terms += [Names.zoneLabel] + used.sorted().map { "\(Names.zoneLabel)!=\($0)" } }
    return terms.isEmpty ? nil : terms.joined(separator: ",")
  }
}

extension Situation {
  /// An empty list of spread constraints says that the servers need not spread.
  var colocations: [Colocation] {
    guard spec.replicas > 1, !spec.isHibernated, spec.pods.topologySpreadConstraints != [] else { return [] }
    return Colocation.Domain.allCases.compactMap { domain in
      let groups = Dictionary(grouping: voting, by: domain == .node ? nodeName : zone)
      guard let largest = groups.first(where: { $0.value.count > spec.replicas / 2 }), let name = largest.key else {
        return nil
      }
      return Colocation(domain: domain, name: name, ordinals: largest.value, used: Set(groups.keys.compactMap(\.self)))
    }
  }

  /// With fewer nodes or zones, one of them must hold a quorum.
  private static let domainsToSpread = 3

  /// The first colocation that the cluster's nodes would let the log avoid.
  var avoidableColocation: Colocation? {
    colocations.first { found in
      let pod = nextPod(0)
      let nodes = observation.otherNodes.filter { $0.accepts(pod) }
      return found.used.union(nodes.map(Place.init).compactMap(found.domain.name)).count >= Self.domainsToSpread
    }
  }
}
