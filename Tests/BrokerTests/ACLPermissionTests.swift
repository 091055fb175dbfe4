import ReplicatedState
import Testing

@testable import Broker

struct ACLPermissionTests {
  private let acls: ACLSet

  init() {
    let all = [
      ACL(.allow, principal: "User:ann", .write, on: .topic, "shop.", .prefixed),
      ACL(.deny, principal: "User:ann", .write, on: .topic, "shop.audit"),
      ACL(.deny, principal: "User:ann", .read, on: .topic, "news"),
      ACL(.allow, principal: "User:*", .read, on: .topic, "news"),
      ACL(.deny, principal: "User:*", .all, on: .topic, "shop.secrets"),
      ACL(.allow, principal: "User:bob", host: "10.0.0.1", .all, on: .topic, "*"),
      ACL(.allow, principal: "User:eve", .write, on: .topic, "shop.secrets"),
    ]
    var table = AccessTable()
    table.apply(AccessChanges(all.map { .addACL($0) }))
    acls = table.acls
  }

  private static let cases: [(String, ACL.Operation, String, ACL.Permission?)] = [
    ("ann", .write, "shop.orders", .allow),
    ("ann", .describe, "shop.orders", .allow),
    ("ann", .read, "shop.orders", nil),
    ("ann", .write, "shop", nil),
    ("ann", .write, "shop.audit", .deny),
    ("ann", .describe, "shop.audit", .allow),
    ("ann", .write, "shop.secrets", .deny),
    ("ann", .read, "news", .deny),
    ("eve", .read, "news", .allow),
  ]

  @Test(arguments: cases)
  func `A denial wins, and only a permission implies another`(
    user: String, operation: ACL.Operation, topic: String, expected: ACL.Permission?
  ) {
    #expect(acls.permission(of: user, host: nil, to: operation, on: .topic, topic) == expected)
  }

  @Test func `An ACL applies to its host and type of resource, and to each name of its user`() {
    #expect(acls.permission(of: "bob", host: "10.0.0.1", to: .delete, on: .topic, "t") == .allow)
    #expect(acls.permission(of: "bob", host: "10.0.0.2", to: .delete, on: .topic, "t") == nil)
    #expect(acls.permission(of: "bob", host: "10.0.0.1", to: .delete, on: .group, "t") == nil)
    #expect(acls.permission(of: "eve", aliases: (nil, "ann"), host: nil, to: .read, on: .topic, "news") == .deny)
  }

  @Test(arguments: [("ann", true), ("bob", false), ("eve", false)])
  func `A user may write to some topic unless all of its permissions are denied`(user: String, expected: Bool) {
    #expect(acls.allowsOnAny(.topic, .write, to: user, host: nil) == expected)
  }
}
