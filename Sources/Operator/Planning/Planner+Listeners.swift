import Basics
import KubernetesClient
import ProgLogClient

extension Planner {
  /// Returns the names of the listeners that some pod does not have yet. That includes a pod whose change was taken back.
  static func pendingListeners(_ spec: ProgLogSpec, _ observation: Observation) -> Set<String> {
    let reports = observation.answers.values.compactMap(\.report)
    let pending = spec.kafka.listeners.filter { listener in
      !observation.pods.allSatisfy(listener.isIn)
        || reports.contains { $0.settings[ListenerReports.key(of: listener.name)] == nil }
    }
    return Set(pending.map(\.name))
  }

  static func advertisedAddresses(_ spec: ProgLogSpec, _ observation: Observation) -> [String: Set<HostPort>] {
    guard !spec.kafka.listeners.isEmpty else { return [:] }
    let addresses = observation.pods.flatMap { ProgLogSpec.Listener.addresses(in: $0.spec) }
    return addresses.reduce(into: [:]) { $0[$1.name, default: []].insert($1.address) }
  }

  /// Reports each listener whose published address would not work for a client.
  func listeners(_ situation: Situation) -> [Step] {
    guard !situation.spec.isHibernated else { return [] }
    return situation.spec.kafka.listeners.compactMap { listener in
      func pods(whose key: String, is value: String) -> String? {
        let names = situation.observation.pods.filter(listener.isIn).map(\.name).filter { pod in
          situation.cluster.reports[pod].map { $0.settings[key] == value } ?? false
        }
        return names.isEmpty ? nil : names.sorted().joined(separator: ", ")
      }
      if let step = address(of: listener, situation) { return step }
      guard let certificate = situation.ownCertificate(of: listener) else { return nil }
      let fault = fault(of: certificate, situation)
      guard fault?.reason != .externalCertificateInvalid,
        let lacking = pods(whose: "kafka-\(listener.name)-certificate", is: "missing")
      else { return fault }
      return pending(
        .externalCertificatePending, progLog(situation),
        because: "the listener \(listener.name) has not loaded \(certificate.secret) in \(lacking) yet; if that takes "
          + "more than two minutes, their logs say why")
    }
  }

  private func address(of listener: ProgLogSpec.Listener, _ situation: Situation) -> Step? {
    let reference = ObjectReference(type: .service, name: Names.listenerService(situation.name, listener.name))
    guard let address = situation.builder.address(of: listener), let service = situation.observation.objects[reference]
    else { return nil }
    let field = "oneAddress of the listener \(listener.name)"
    switch listener.kind {
    case .internal: return nil
    case .nodePort:
      return wrongNodePort(address, service.spec["ports"]?.array?.first?["nodePort"]?.integer, in: field, situation)
    case .loadBalancer:
      let hosts = ClientAddress.loadBalancers(of: service)
      if hosts.isEmpty {
        return pending(.addressPending, reference, because: "no load balancer has given it an address")
      }
      guard hosts.contains(address.host), address.port != listener.port else { return nil }
      return refuse(
        .addressInvalid, reference,
        because: "its load balancer has the port \(listener.port), but clients are told \(address): correct \(field)")
    }
  }
}
