import LogFormat
import NIOCore

/// A role that STS gives in exchange for a request that other credentials have signed.
struct AssumedRole: Hashable {
  var arn: String
  var session: String
  var externalID: String?
  /// Nil: STS decides, and Amazon's gives an hour.
  var durationSeconds: Int?
  var endpoint: Endpoint
  var region: String

  func call(signedBy credentials: Credentials, at time: Timestamp, maximumBytes: Int) -> HTTPCall {
    var form = ["Action": "AssumeRole", "Version": "2011-06-15", "RoleArn": arn, "RoleSessionName": session]
    form["ExternalId"] = externalID
    form["DurationSeconds"] = durationSeconds.map { "\($0)" }
    let request = S3Request(
      method: "POST", path: "/", headers: ["content-type": "application/x-www-form-urlencoded"],
      body: ByteBuffer(string: form.formEncoded))
    return HTTPCall(
      method: request.method, endpoint: endpoint, target: request.path,
      headers: request.signedHeaders(host: endpoint.host, region: region, service: "sts", credentials, at: time),
      body: request.body, maximumBytes: maximumBytes)
  }
}
