import HTTPTypes
package import Hummingbird
import NIOCore

/// `GET /openapi.yaml` describes the HTTP API. It is the same on every server of a release, so it needs no right.
package struct DescriptionAPI {
  let answers: HTTPAnswers

  package init(answers: HTTPAnswers) { self.answers = answers }

  package func addRoutes(to router: Router<APIRequestContext>) {
    let file = ResponseBody(byteBuffer: ByteBuffer(bytes: PackageResources.openapi_yaml))
    router.serve(
      "/openapi.yaml",
      [.get: { _, _ in Response(status: .ok, headers: [.contentType: "application/yaml"], body: file) }]
    ) { [answers] in answers.failure($0, $1) }
  }
}
