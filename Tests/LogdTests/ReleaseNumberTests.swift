import LogFormat
import Telemetry
import Testing

@Test("a release that supports a newer cluster version has a new number")
func releaseNumbers() {
  // Add a row when either rises. A row that was released never changes.
  let newestClusterVersions: [String: UInt32] = ["0.3.0": 4, "0.4.0": 5, "0.5.0": 5, "0.6.0": 6]
  #expect(
    newestClusterVersions[BuildVersion.current] == ClusterVersion.newest.rawValue,
    "raise BuildVersion.current and the charts' versions, and add a row here and to docs/reference/versions.md")
}
