/// Decides how long a write is accepted while the disks fill. Workers outlast producers, because finished jobs can free space.
package enum SpacePriority: Sendable {
  case producer
  /// A job's result or dead letter.
  case jobOutput
  /// A delivery or an acknowledgement.
  case jobProgress
}
