import KubernetesClient
import ProgLogAPI
import ProgLogClient
import SwiftProtobuf

@testable import Operator

/// A log whose old records are only in object storage, and people who misspell its endpoint.
extension TraceWorld {
  static let rightEndpoint = "http://store"
  static let wrongEndpoint = "http://stroe"

  static func endpoint(of template: JSONValue) -> JSONValue? {
    let variables = template[path: "spec", "containers"]?.array?.first?["env"]?.array
    return variables?.first { $0["name"] == "AWS_ENDPOINT_URL_S3" }?["value"]
  }

  /// - Parameter losingStatus: as when the ProgLog is deleted and applied again on its old claims.
  mutating func setEndpoint(_ endpoint: String, losingStatus: Bool = false) {
    edit(.progLog, Self.name) { log in
      log["spec"]?["archive"] = ["url": "s3://backups/log", "endpoint": .string(endpoint)]
      if losingStatus { log["status"]?["archive"] = .none }
    }
    disturbances += 1
    tell("the endpoint is \(endpoint)")
  }

  /// A wrong endpoint shows only now and then, when the leader has tried it.
  func describeArchive(of leader: KubernetesObject, in report: inout NodeReport) {
    guard let endpoint = leader.spec["endpoint"]?.string else { return }
    report.remote = RemoteReport.with {
      $0.files = 1
      $0.bytes = 5000
      $0.localBytes = 70
    }
    if endpoint == Self.rightEndpoint {
      report.restorableUntil = time
    } else if time % 20 >= 10 {
      report.archiveProblem = "the host name is unknown"
    }
  }

  /// Once the spec has the right endpoint again.
  var unfinishedForTiering: [String] {
    (try? Planner.checkRemoteRecords(spec, status: LogStatus(of: progLog))) == nil
      ? ["the right endpoint is refused"] : []
  }
}
