import Authorization
import Broker
import Foundation
import KafkaProtocol
import LogFormat
import ReplicatedState
import Testing

/// Generates the tables of docs/reference/rights.md. With `RECORD=1` it writes them.
@Suite struct RightsPageTests {
  private static let marker = "<!-- The rest is generated: RECORD=1 make test PARTS=unit FILTER=RightsPageTests -->\n"
  private static let path =
    String(#filePath.prefix(upTo: #filePath.ranges(of: "Tests/LogdTests").last!.lowerBound))
    + "docs/reference/rights.md"

  @Test func `The page has the rules that the broker applies, and every request`() throws {
    let page = try String(contentsOfFile: Self.path, encoding: .utf8)
    let start = try #require(page.ranges(of: Self.marker).first).upperBound
    let expected = try String(page[..<start]) + Self.tables()
    if ProcessInfo.processInfo.environment["RECORD"] == nil {
      #expect(page == expected, "run it again with RECORD=1")
    } else {
      try expected.write(toFile: Self.path, atomically: true, encoding: .utf8)
    }
  }

  private static func tables() throws -> String {
    let rights = Right.allCases.map { [$0.title, fileCell($0.rule), aclCell($0.rule)] }
    let methods = try MethodPermissions.all.paths.map { ["`\($0.dropFirst())`", try cell(ofMethod: $0)] }
    let routes = RequestRights.http.map { ["`\($0.route)`", cell($0.needs)] }
    let requests = KafkaAPI.allCases.sorted { $0.name < $1.name }.map {
      ["`\($0.name)`", cell(RequestRights.kafka($0))]
    }
    return table("Rights", ["Right", "In the policy file", "By an ACL"], rights)
      + table("gRPC", ["Method", "Needs"], methods) + table("HTTP", ["Route", "Needs"], routes)
      + table("Kafka", ["Request", "Needs"], requests)
  }

  private static func table(_ heading: String, _ columns: [String], _ rows: [[String]]) -> String {
    let lines = [columns, columns.map { _ in "---" }] + rows
    return "\n## \(heading)\n\n" + lines.map { "| \($0.joined(separator: " | ")) |\n" }.joined()
  }

  private static func cell(ofMethod path: String) throws -> String {
    let name = String(path.dropFirst())
    if let certificate = RequestRights.forMembers[name] { return certificate }
    let kind = try #require(MethodPermissions.all.kind(of: path))
    if kind == .topic { return cell(try #require(RequestRights.grpc[name], "add \(name) to RequestRights")) }
    return cell(Right(kind).map { [RequestRights.Need(right: $0)] } ?? [])
  }

  private static func cell(_ needs: [RequestRights.Need]) -> String {
    guard !needs.isEmpty else { return "nothing" }
    return needs.map { $0.right.title + ($0.condition.map { " (\($0))" } ?? "") }.joined(separator: "; ")
  }

  private static func fileCell(_ rule: Right.Rule) -> String {
    if rule.actions.contains(.anyLine) { return "any line for the subject" }
    let names: [(Right.FileActions, String)] = [
      (.produce, "produce"), (.consume, "consume"), (.admin, "admin"), (.monitor, "monitor"),
    ]
    let actions = names.filter { rule.actions.contains($0.0) }.map { "`\($0.1)`" }.joined(separator: " or ")
    let node = [.join, .files, .status].contains(rule.kind) ? ", or a node's certificate" : ""
    return "\(actions) on \(rule.resource == .cluster ? "`*`" : name(rule.resource))\(node)"
  }

  private static func aclCell(_ rule: Right.Rule) -> String {
    func acl(_ operation: ACL.Operation, _ resource: ACL.ResourceType) -> String {
      "\("\(operation)".prefix(1).uppercased())\("\(operation)".dropFirst()) on \(name(resource))"
    }
    let own = acl(rule.operation, rule.resource)
    return switch rule.alternative {
    case nil: own
    case .onCluster(let operation): "\(own), or \(acl(operation, .cluster))"
    case .writeToAnyTopic: "\(own), or Write on any topic"
    case .onlyAlterCluster: acl(.alter, .cluster)
    }
  }

  private static func name(_ resource: ACL.ResourceType) -> String {
    resource == .transactionalID ? "the transactional ID" : "the \(resource)"
  }
}
