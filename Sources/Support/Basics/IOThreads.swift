/// How many threads for sockets and TLS suit a server. `logd` goes by the cores that it may use, and the operator by a pod's CPU request.
package enum IOThreads {
  /// The event loop and the storage thread take two cores. Each further one gets a thread, as far as one loop keeps those busy.
  private static let coresWithThread = 3...6

  /// - Parameter hasCores: whether the server has at least that many.
  package static func count(hasCores: (Int) -> Bool) -> Int { coresWithThread.count(where: hasCores) }
}
