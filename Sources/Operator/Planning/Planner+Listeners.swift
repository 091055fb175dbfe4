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

  /// Reports servers that were started with a listener, and do not serve it as the spec asks.
  func listeners(_ situation: Situation) -> [Step] {
    situation.spec.kafka.listeners.compactMap { listener in
      func pods(whose key: String, is value: String?) -> String? {
        let names = situation.observation.pods.filter(listener.isIn).map(\.name).filter { pod in
          situation.cluster.reports[pod].map { $0.settings[key] == value } ?? false
        }
        return names.isEmpty ? nil : names.sorted().joined(separator: ", ")
      }
      if let old = pods(whose: ListenerReports.key(of: listener.name), is: nil) {
        return refuse(
          .addressInvalid, progLog(situation),
          because:
            "the listener \(listener.name) waits for \(old), whose release of logd ignores spec.kafka.listeners; "
            + "use a newer image, or remove the listener")
      }
      guard let certificate = listener.certificate,
        let lacking = pods(whose: "kafka-\(listener.name)-certificate", is: "missing")
      else { return nil }
      return refuse(
        .externalCertificateInvalid, progLog(situation),
        because: "the listener \(listener.name) presents the servers' own certificates in \(lacking); Secret "
          + "\(certificate.secret) must hold \(certificate.chain) and \(certificate.key), and takes a minute to reach the pods"
      )
    }
  }
}
