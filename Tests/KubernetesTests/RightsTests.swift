import Foundation
import TestSupport
import Testing

/// Tests the permissions that grants give a team, and those that end with a user.
@Suite(.serialized, .enabled(if: Cluster.isAvailable, "\(Cluster.reason)"))
struct RightsTests {
  private func applyUser(
    _ name: String, in namespace: String, of log: ProgLogResource, _ rules: [[String: Any]]
  ) async throws {
    let spec: [String: Any] = [
      "log": ["name": log.name, "namespace": log.namespace], "rules": rules, "deny": [["topics": ["shop.cards"]]],
    ]
    let object: [String: Any] = [
      "apiVersion": "proglog.io/v1alpha1", "kind": "ProgLogUser", "metadata": ["name": name, "namespace": namespace],
      "spec": spec,
    ]
    let json = try JSONSerialization.data(withJSONObject: object)
    try await Cluster.kubectl("apply", "-f", "-", input: String(decoding: json, as: UTF8.self))
  }

  private func becomes(_ reason: String, _ name: String, in namespace: String) async throws {
    try await Cluster.eventually("ProgLogUser \(name) is \(reason)") { () -> Void? in
      let found = try await Cluster.kubectl(
        "get", "ploguser", name, "-n", namespace, "-o", "jsonpath={.status.conditions[0].reason}")
      return found == reason ? () : nil
    }
  }

  @Test("a user needs a grant, has the names of its longest prefixes, and its key ends with it")
  func rights() async throws {
    try await Cluster.installOperator()
    try await Cluster.withNamespace("rights") { home in
      try await Cluster.withExtraNamespace("store") { shop in try await play(home: home, shop: shop) }
    }
  }

  private func play(home: String, shop: String) async throws {
    let log = try ProgLogResource(namespace: home)
    let floor: [String: Any] = ["namespace": "floor", "prefix": "shopfloor."]
    try await log.apply(spec: ["versionDelay": "0s", "grants": [floor]])
    try await applyUser("till", in: shop, of: log, [])
    try await becomes("NotGranted", "till", in: shop)
    #expect(try await Cluster.get("secret", "till", in: shop) == nil)

    let leader = try await Cluster.leaseHolder()
    let own: [String: Any] = ["namespace": shop, "prefix": "shop", "limits": ["produceRate": "10MiB"]]
    try await log.apply(spec: ["versionDelay": "0s", "grants": [floor, own]])
    let rules: [[String: Any]] = [
      ["topics": ["shop*"], "groups": ["shop.till"], "actions": ["produce", "consume", "admin"]]
    ]
    try await applyUser("till", in: shop, of: log, rules)
    let overlap = try await log.hasCondition("GrantsOverlap", reason: "LongestPrefixWins")
    #expect(overlap.contains("'shopfloor.' belong to floor, not to \(shop) with 'shop'"), "\(overlap)")
    try await log.converges()
    if let lines = try await Cluster.log(ofLeader: leader) { #expect(lines.contains("GrantsOverlap is True")) }
    try await becomes("Serving", "till", in: shop)

    let addresses = Array(try await log.clientFlags().prefix(2))
    /// The user is ready, so the first try counts.
    func expect(_ command: [String], _ flags: [String], refusal: String? = nil) async throws {
      let result = try await run(Products.path("logctl"), command + addresses + flags)
      #expect(refusal.map { result.errors.contains($0) } ?? (result.status == 0), "logctl \(command): \(result.errors)")
    }
    let first = try UserCredentials(namespace: shop, secret: "till")
    let oldKey = try await first.flags()
    try await expect(["topics", "create", "shop.orders"], oldKey)
    try await expect(["groups", "reset", "shop.till", "--topic", "shop.orders", "--to", "0"], oldKey)
    try await expect(
      ["groups", "reset", "shop.other", "--topic", "shop.orders", "--to", "0"], oldKey, refusal: "not permitted")
    try await expect(["topics", "create", "shopfloor.wages"], oldKey, refusal: "not permitted to admin")
    try await expect(["produce", "--topic", "shopfloor.wages", "x"], oldKey, refusal: "not permitted to produce")

    try await expect(["topics", "create", "shop.cards"], oldKey, refusal: "not permitted to admin")
    let published = try await run(
      Products.path("logctl"), ["topics", "list", "--kube", "\(home)/\(log.name)", "--kube-user", "\(shop)/till"])
    #expect(published.output.contains("shop.orders"), "\(published)")

    try await Cluster.kubectl("delete", "ploguser", "till", "-n", shop)
    try await Cluster.eventually("the Secret went with its user") { () -> Void? in
      try await Cluster.get("secret", "till", in: shop) == nil ? () : nil
    }
    try await applyUser("till", in: shop, of: log, rules)
    try await becomes("Serving", "till", in: shop)
    let second = try UserCredentials(namespace: shop, secret: "till")
    let produce = ["produce", "--topic", "shop.orders", "x"]
    try await expect(produce, oldKey, refusal: "is revoked: use one that is valid from")
    try await expect(produce, try await second.flags())
    withExtendedLifetime((first, second)) {}

    try await log.patch(#"{"spec": {"hibernated": true}}"#)
    try await becomes("LogNotReady", "till", in: shop)
    for (namespace, reason) in [(shop, "NotGranted"), (home, "LongestPrefixWins")] {
      let reasons = try await Cluster.kubectl("get", "events", "-n", namespace, "-o", "jsonpath={.items[*].reason}")
      #expect(reasons.contains(reason), "\(reasons)")
    }
  }
}
