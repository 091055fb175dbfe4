/// A further part of a run, with tasks on each node, faults and checks of its own.
protocol Scenario: AnyObject {
  /// On the loop of a new server. Start tasks with ``Server/run(until:_:)``.
  func nodeStarted(_ node: Node, _ server: Server)
  /// Called now and then while faults are injected.
  func injectFault()
  /// Whether the other nodes keep all data in spite of its faults.
  func survivesLoss(of node: Node) -> Bool
  /// Ends all of its faults.
  func heal()
  /// The clients have left, and their checks have passed.
  func clientsFinished()
  /// A description of the work that remains after the clients have finished; nil: nothing.
  var unfinished: String? { get }
  /// All nodes are up and have the same log. Report with ``Recorder/fail(_:_:)``.
  func check()
}
