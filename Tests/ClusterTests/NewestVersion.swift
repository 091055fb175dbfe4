import LogFormat

/// The newest cluster version, as flags take it and as `logctl` prints it.
let newestClusterVersion = "\(ClusterVersion.newest.rawValue)"
