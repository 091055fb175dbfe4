import ReplicaInterface

extension ClusterHealth {
  package var readiness: ProbeAnswer {
    switch current {
    case .inNoCluster:
      .failing(
        "the node is in no cluster: it needs --bootstrap or --start-join-addrs, and the servers there must answer")
    case .notMember: .failing("the node is not a member of its cluster: add it with 'logctl cluster add'")
    case .noLeader: .failing("the node knows of no leader: fewer than a quorum may be reachable")
    case .behind(let missing, let why):
      .failing(
        "the node lacks \(missing) of the leader's entries and receives none: "
          + (why ?? "see the leader's log and 'logctl cluster status'")
      )
    case .unconfirmed:
      .failing("the node has not caught up with a leader within --max-staleness: see 'logctl cluster status'")
    case .diverged(let why), .oldVersion(let why): .failing(why)
    case .lacksFiles(let lack): .failing("the node is not a full copy: \(lack)")
    case .diskStalled: .failing("the node's disk does not complete writes: check the volume and the kernel's log")
    case .ready: .passing
    }
  }
}
