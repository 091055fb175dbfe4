package import LogFormat

/// A part of the formats, with the cluster version that added it. Code asks for a feature, never for a version's number.
///
/// Only code that reads or replays a log needs the features up to ``ClusterVersion/oldestServed``.
package struct Feature: Hashable, Sendable {
  package let version: ClusterVersion

  package static let topics = Feature(version: .topics)
  package static let checkpointSections = Feature(version: .version3)
  package static let tableLimits = Feature(version: .version3)
  package static let accessInLog = Feature(version: .version3)
  package static let mirrors = Feature(version: .version3)
  package static let tiering = Feature(version: .version3)
  package static let holdsInLog = Feature(version: .version4)
  package static let queues = Feature(version: .version4)
  package static let clockHistory = Feature(version: .version4)
  package static let schemas = Feature(version: .version5)
  package static let termOrigins = Feature(version: .version5)
  package static let largeManifest = Feature(version: .version5)
  package static let filesOfSmallTopics = Feature(version: .version5)
  package static let keptCodecs = Feature(version: .version6)
  package static let gapsForFinishedJobs = Feature(version: .version6)
  /// Every leader stores the steps of its clock. Release 0.4.0 has ``clockHistory``, but stores none.
  package static let watchedClocks = Feature(version: .version6)
}

extension ClusterVersion {
  package func has(_ feature: Feature) -> Bool { self >= feature.version }
}
