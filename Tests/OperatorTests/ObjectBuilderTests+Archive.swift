import KubernetesClient
import Testing

@testable import Operator

extension ObjectBuilderTests {
  @Suite struct ArchiveEndpoint {
    /// Returns the endpoints of the server and of the restore container.
    private func endpoints(env: [JSONValue]) -> [[String]] {
      let builder = ObjectBuilderTests.builder({ spec in
        spec.archive = .init(bucket: .init(url: "s3://b", endpoint: "https://new"))
        spec.restore = .init(bucket: .init(url: "s3://b", endpoint: "https://old"))
        spec.additions.environment = env
      })
      return ([builder.container()] + builder.restoreContainers).map { container in
        let variables: [JSONValue] = container["env"]?.array ?? []
        return variables.map { "\($0["name"]?.string ?? "")=\($0["value"]?.string ?? "")" }
          .filter { $0.hasPrefix("AWS_ENDPOINT") }
      }
    }

    @Test("a bucket's endpoint names S3 alone, so the pod's token does not go there")
    func onlyS3() {
      #expect(endpoints(env: []) == [["AWS_ENDPOINT_URL_S3=https://new"], ["AWS_ENDPOINT_URL_S3=https://old"]])
    }

    @Test("the same variable in spec.env goes first, and is there once")
    func ownVariable() {
      let found = endpoints(env: [["name": "AWS_ENDPOINT_URL_S3", "value": "https://own"]])
      #expect(found == [["AWS_ENDPOINT_URL_S3=https://own"], ["AWS_ENDPOINT_URL_S3=https://own"]])
    }
  }

  @Suite struct LocalBytes {
    @Test(arguments: [(nil, true), ("https://other", false)] as [(String?, Bool)])
    func `The servers evict, and a restore borrows only what they can reach`(endpoint: String?, borrows: Bool) {
      let builder = ObjectBuilderTests.builder { spec in
        spec.archive = .init(bucket: .init(url: "s3://b/new"), localBytes: 1 << 30)
        spec.restore = .init(bucket: .init(url: "s3://b/old", endpoint: endpoint))
      }
      let variable: JSONValue = ["name": "PROGLOG_LOCAL_BYTES", "value": "1073741824"]
      #expect(builder.container()["env"]?.array?.contains(variable) == true)
      #expect(builder.restoreContainers.first?["env"]?.array?.contains(variable) == borrows)
    }

    @Test func `Less than four segments is refused before a server would fail to start`() {
      let resource = ProgLogSpecTests.resource(["archive": ["url": "s3://b", "localBytes": 100_000_000]])
      let refusal = #expect(throws: InvalidSpec.self) { try ProgLogSpec(of: resource) }
      #expect(refusal?.field == "spec.archive.localBytes")
    }
  }
}
