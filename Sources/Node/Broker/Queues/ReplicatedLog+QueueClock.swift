import GroupProtocols
import LogFormat
import ReplicaInterface

extension ReplicatedLog {
  var queueClock: QueueClock {
    QueueClock(
      now: environment.now, time: quorumTime?.timestamp, appendTime: environment.time, machineTime: machineTime,
      ages: ages)
  }
}
