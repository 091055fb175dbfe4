import Authorization
import Testing

/// Lines that somebody believes to deny or to allow, as people, web pages and spreadsheets write them. Each does what it says, or is
/// named: a denial that has no effect would let in whom it is to keep out.
@Suite("Authorization: lines that look like others")
struct MisreadTests {
  private static let matcher = "g(r.sub, p.sub) && r.obj == p.obj && r.act == p.act"
  private static let model = Models.text(
    policy: "sub, obj, act, eft", roles: true, effect: Models.allowAndNoDeny, matcher: matcher)
  /// Without a denial mallory may consume.
  private static let staff = "p, staff, *, consume, allow\ng, mallory, staff\n"

  private static func policy(_ bytes: [UInt8], model: [UInt8] = Array(model.utf8)) throws -> AccessPolicy {
    try AccessPolicy(
      model: SourceFile(name: "model.conf", bytes: model), policy: SourceFile(name: "policy.csv", bytes: bytes))
  }

  private static func warnings(_ policy: AccessPolicy) -> [String] { policy.warnings.map { "\($0)" } }

  @Test(
    "a denial that is read as it looks",
    arguments: [
      "p, mallory, *, consume, deny", "p,\u{A0}mallory, *, consume, deny",
      "\u{A0}p,\u{3000}mallory,\u{2009}*, consume, deny",
      "p, mallory, *, consume, deny,,", "p,\"mallory\",\"*\",\"consume\",\"deny\"", ",,,,\np,mallory,*,consume,deny,",
      "\"# who, and why\",,,,\np, mallory, *, consume, deny", "p;mallory;*;consume;deny;",
      "p, mallory, *, *, deny", "\"p\" ; \"mallory\";\"*\";consume;deny",
    ])
  func denials(line: String) throws {
    for policy in [
      try Self.policy(Array((Self.staff + line).utf8)), try Self.policy(Array((line + "\n" + Self.staff).utf8)),
    ] {
      #expect(!policy.decide("mallory", "*", "consume").isAllowed)
      #expect(policy.decide("staff", "*", "consume").isAllowed)
      #expect(Self.warnings(policy) == [])
    }
  }

  @Test("a policy and a model in each encoding and with each line end")
  func encodings() throws {
    let texts = (Self.model, Self.staff + "p, mallory, *, consume, deny\np, müller, *, consume, allow")
    let encodings: [(String) -> [UInt8]] = [
      { Array($0.utf8) }, { [0xEF, 0xBB, 0xBF] + $0.utf8 },
      { [0xFF, 0xFE] + $0.utf16.flatMap { [UInt8($0 & 0xFF), UInt8($0 >> 8)] } },
      { [0xFE, 0xFF] + $0.utf16.flatMap { [UInt8($0 >> 8), UInt8($0 & 0xFF)] } },
    ]
    for encode in encodings {
      for end in ["\n", "\r\n", "\r"] {
        func saved(_ text: String) -> [UInt8] {
          encode(text.split(separator: "\n", omittingEmptySubsequences: false).joined(separator: end))
        }
        let policy = try Self.policy(saved(texts.1), model: saved(texts.0))
        #expect(policy.decide("mallory", "*", "consume") == Decision(isAllowed: false, reason: .line(3)))
        #expect(policy.decide("müller", "*", "consume").isAllowed)
      }
    }
  }

  private static let hidden =
    "which would be part of the name; remove it, or put a name that really has it in double quotes"

  @Test(
    "a denial that would have no effect is refused",
    arguments: [
      ("p,\u{200B}mallory, *, consume, deny", "3:3: the field has an invisible character (U+200B), \(hidden)"),
      ("p, mal\u{A0}lory, *, consume, deny", "3:7: the field has a no-break space (U+00A0), \(hidden)"),
      ("p, é, mallory\u{2060}, consume, deny", "3:14: the field has an invisible character (U+2060), \(hidden)"),
      ("\u{FEFF}p, mallory, *, consume, deny", "3:1: the field has a byte order mark (U+FEFF), \(hidden)"),
      ("g, mallory, ban\u{AD}ned", "3:16: the field has an invisible character (U+00AD), \(hidden)"),
      (
        "p, \u{201C}mallory\u{201D}, *, consume, deny",
        "3:4: the field has the quotes \u{201C}\u{201D} around it, \(hidden)"
      ),
      ("p, 'mallory', *, consume, deny", "3:4: the field has the quotes '' around it, \(hidden)"),
      ("p, mallory\t*, consume, deny", "3:11: there is a tab within a field; separate fields with commas"),
      (
        "# no more:\u{2028}p, mallory, *, consume, deny",
        "3:11: the comment has an unusual line ending (U+2028); end the line there, or remove it"
      ), ("p|mallory|*|consume|deny", "3:1: the fields are not separated by commas; write ',' instead of '|'"),
      ("p, mallory, *, consume, Deny", "3:25: 'Deny' is not an effect; write allow or deny"),
      (
        "p, mallory, *, read, deny",
        "3:16: the action is unknown, so the line stands for every action; "
          + "write produce, or consume, or admin, or monitor, each on a line of its own"
      ),
    ])
  func refused(line: String, message: String) {
    #expect(problem(model: Self.model, policy: Self.staff + line) == "policy.csv:\(message)")
  }

  @Test(
    "a line that is read, and that its author should look at",
    arguments: [
      (
        "p, mallory , *, consume, deny", false,
        "3:11: a blank stands before the comma, and casbin would take it for a part of the name; "
          + "take it away; here it does not count"
      ),
      (
        "p, \" mallory\", *, consume, deny", false,
        "3:4: the quoted name has a blank at one end, and is used as written; "
          + "remove it, unless the name in the certificate has it too"
      ),
      ("p, staff, *, consume, allow", true, "3:1: the line repeats line 1; remove one of them"),
      (
        "p, mallory, *, read, allow", true,
        "3:16: the line allows nobody anything, for no call needs this action; "
          + "write produce, or consume, or admin, or monitor, each on a line of its own"
      ),
      (
        "p, mallory, orders, read, deny", true,
        "3:21: the action is unknown, so the line stands for every action; "
          + "write produce, or consume, or admin, or monitor, each on a line of its own"
      ), ("g, mallory, baned", true, "3:13: no line names the role 'baned'; check its spelling, or add what it may do"),
    ])
  func warned(line: String, isAllowed: Bool, message: String) throws {
    let policy = try AccessPolicy(model: Self.model, policy: Self.staff + line)
    #expect(policy.decide("mallory", "*", "consume").isAllowed == isAllowed)
    #expect(Self.warnings(policy) == ["policy.csv:\(message)"])
  }

  @Test("warnings of one kind are one, with their number")
  func collected() throws {
    let policy = try AccessPolicy(
      model: Models.basic, policy: "p, a , *, consume\np, b , *, consume \np, c, * , consume\n")
    #expect(Self.warnings(policy).count == 1)
    #expect(Self.warnings(policy).first?.hasPrefix("policy.csv:1:5: a blank") == true)
    #expect(Self.warnings(policy).first?.hasSuffix("does not count (and 2 more like it)") == true)
  }

  @Test("a denial under a model that knows none is refused")
  func models() {
    let deny = Self.staff + "p, mallory, *, consume, deny"
    #expect(
      problem(model: Models.text(policy: "sub, obj, act, effect", roles: true, matcher: Self.matcher), policy: deny)
        == "policy.csv:3:25: the line denies nothing, because only a field called eft can do that; "
        + "rename effect to eft in the model's [policy_definition]")
    let names = Models.text(
      policy: "sub, obj, act, eft", roles: true, effect: Models.allowAndNoDeny,
      matcher: "r.sub == p.sub && r.obj == p.obj && r.act == p.act")
    #expect(
      problem(model: names, policy: "p, banned, *, consume, deny\ng, mallory, banned")
        == "policy.csv:2:13: the role has no effect, because the matcher does not check roles; compare with g(r.…, p.…)"
    )
  }

  @Test("what the matcher allows by itself does not hide a denial without effect")
  func root() {
    let model = Models.text(
      policy: "sub, obj, act, eft", effect: Models.allowAndNoDeny,
      matcher: "r.sub == p.sub && r.obj == p.obj && r.act == p.act || r.sub == 'root'")
    #expect(
      problem(model: model, policy: "p, mallory, *, read, deny")?.hasPrefix("policy.csv:1:16: the action is unknown")
        == true)
  }

  @Test("a matcher that leaves a field out is told")
  func unusedField() throws {
    let policy = try AccessPolicy(
      model: Models.text(matcher: "r.sub == p.sub && r.obj == p.obj"), policy: "p, root, *, consume")
    #expect(policy.decide("root", "*", "admin").isAllowed)
    #expect(
      Self.warnings(policy) == [
        "model.conf:5:5: the matcher does not use p.act: a line applies whatever it has there; "
          + "compare it in the matcher, or leave it out of p"
      ])
  }

  @Test("patterns and lists count for what they match")
  func patterns() throws {
    let policy = try AccessPolicy(
      model: Models.text(
        policy: "sub, obj, act, eft", effect: Models.allowAndNoDeny,
        matcher: "keyMatch(r.sub, p.sub) && keyMatch(r.obj, p.obj) && (r.act == p.act || p.act in ('*', 'any'))"),
      policy: "p, *, *, any, allow\np, mallory, *, *, deny\np, eve*, *, consume, deny")
    #expect(policy.warnings.isEmpty)
    #expect(!policy.decide("mallory", "*", "admin").isAllowed && !policy.decide("eve", "*", "consume").isAllowed)
    #expect(policy.decide("eve", "*", "produce").isAllowed)
  }
}
