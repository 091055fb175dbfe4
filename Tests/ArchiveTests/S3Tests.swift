import Foundation
import LogFormat
import NIOCore
import TestSupport
import Testing

@testable import Archive
@testable import S3

@Suite struct S3Tests {
  @Test func `The example of Amazon's documentation gets its signature`() {
    let request = S3Request(method: "GET", path: "/test.txt", headers: ["range": "bytes=0-9"])
    let headers = request.signedHeaders(
      host: "examplebucket.s3.amazonaws.com", region: "us-east-1",
      Credentials(id: "AKIAIOSFODNN7EXAMPLE", secret: "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY"),
      at: Timestamp(milliseconds: 1_369_353_600_000))
    #expect(
      headers["authorization"]?.hasSuffix("Signature=f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41")
        == true)
  }

  @Test func `A request for a role gets the signature that botocore gives it`() throws {
    let role = AssumedRole(
      arn: "arn:aws:iam::123456789012:role/r", session: "n", externalID: "e f", durationSeconds: 900,
      endpoint: try .amazon("sts", region: "eu-west-1"), region: "eu-west-1")
    let call = role.call(
      signedBy: Credentials(id: "a", secret: "s", token: "t"), at: Timestamp(milliseconds: 1_369_353_600_000),
      maximumBytes: 0)
    #expect(
      call.headers["authorization"]?.hasSuffix(
        "Signature=ead01cecafdcee12a90c0f1241e50d7eb8e60e551e0bf8c485bccc4f335535ca") == true)
  }

  @Test func `Keys stay text in paths and queries`() {
    #expect(S3Request(method: "GET", path: "/b/a b+?#é/").encodedPath == "/b/a%20b%2B%3F%23%C3%A9/")
    #expect(["prefix": "a/&=", "list-type": "2"].formEncoded == "list-type=2&prefix=a%2F%26%3D")
  }

  @Test(
    arguments: [
      ("s3://b/f//g", nil, "https://b.s3.us-east-1.amazonaws.com/f/g/"),
      ("s3://b.c", nil, "https://s3.us-east-1.amazonaws.com/b.c/"),
      ("s3://b", "https://s3.example.com:443/", "https://s3.example.com/b/"),
      ("s3://b/f/", "http://[::1]:9000", "http://[::1]:9000/b/f/"),
      ("b/f", nil, nil), ("s3://", nil, nil), ("s3://a@b", nil, nil), ("s3://b/../c", nil, nil),
      ("s3://b/f\u{A0}", nil, nil), ("s3://b", "s3.example.com", nil),
    ] as [(String, String?, String?)])
  func `A bucket is found at its service`(url: String, endpoint: String?, expected: String?) {
    let settings = AWSSettings({ $0 == "AWS_ENDPOINT_URL" ? endpoint : nil }, read: { _ in nil })
    let location = try? S3Location(url, settings: settings)
    #expect(location.map { "\($0.endpoint.origin)\($0.bucketPath)/\($0.prefix)" } == expected)
  }

  @Test(arguments: [String.Encoding.utf8, .utf16])
  func `Credentials come from the first place that has them, however the files were saved`(
    encoding: String.Encoding
  ) throws {
    let directory = try TemporaryDirectory()
    let files = [
      "shared":
        "[default]\r\naws_access_key_id=no\r\n[p]\r\n# a=b\r\naws_access_key_id = file\u{A0}\r\naws_secret_access_key=s==\r\n[q]\r\naws_session_token=no",
      "token": "jwt\n", "AWS_ACCESS_KEY_ID": "mounted\n", "AWS_SECRET_ACCESS_KEY": "s\r\n",
    ]
    for (name, text) in files { try text.write(toFile: directory.file(name), atomically: false, encoding: encoding) }
    let steps: [([String: String], CredentialSource?)] = [
      (["HOME": directory.path], nil), (["AWS_SHARED_CREDENTIALS_FILE": directory.file("shared")], nil),
      (["AWS_PROFILE": "p"], .keys(Credentials(id: "file", secret: "s=="))),
      (
        ["AWS_ROLE_ARN": "role", "AWS_WEB_IDENTITY_TOKEN_FILE": directory.file("token")],
        .issuer(
          .webIdentity(
            try .amazon("sts", region: "us-east-1"), role: "role", tokenFile: directory.file("token"),
            session: "proglog"))
      ),
      (["AWS_ACCESS_KEY_ID": "a\r\nb", "AWS_SECRET_ACCESS_KEY": "s"], nil),
      (["AWS_ACCESS_KEY_ID": "a"], .keys(Credentials(id: "a", secret: "s"))),
      ([CredentialSource.directoryVariable: directory.path], .keys(Credentials(id: "mounted", secret: "s"))),
    ]
    var variables = ["AWS_EC2_METADATA_DISABLED": "true"]
    for (more, expected) in steps {
      variables.merge(more) { $1 }
      let settings = AWSSettings({ [variables] in variables[$0] })
      let found = try? CredentialSource(settings, for: S3Location("s3://b", settings: settings))
      #expect(found == expected, "\(more)")
    }
    withExtendedLifetime(directory) {}
  }

  @Test func `Elements are found with their entities resolved`() {
    let page = XMLText(ByteBuffer(string: "<C><Key>a&amp;lt;&#x41;&#66;</Key></C><C><Key></Key></C><C><Key>cut"))
    #expect(page.all("C").map { $0["Key"] } == ["a&lt;AB", ""])
  }

  @Test(
    arguments: [
      ("<Error>", "Error"), ("<?xml version=\"1.0\"?>\n \n<Error xmlns=\"a\">", "Error"), (" <a/>", "a"), ("", nil),
      ("x<Error>", nil), ("<?xml", nil),
    ] as [(String, String?)])
  func `The outermost element is found behind a declaration and spaces`(text: String, root: String?) {
    #expect(XMLText(ByteBuffer(string: text)).root == root)
  }

  @Test func `A day of objects is read from one text, and so is a text of tags that never close`() throws {
    let objects = (0..<86_400).map {
      "<Contents><Key>f/\($0)</Key><ETag>&quot;a&quot;</ETag><Size>\($0)</Size></Contents>"
    }
    let text = XMLText(ByteBuffer(string: "<ListBucketResult>\(objects.joined())</ListBucketResult>"))
    let page = try #require(ListingPage(text, folder: "f/"))
    #expect(page.objects.count { $0.key == "\($0.bytes)" } == 86_400)
    #expect(XMLText(ByteBuffer(string: String(repeating: "<Key>", count: 800_000))).all("Key").isEmpty)
  }
}
