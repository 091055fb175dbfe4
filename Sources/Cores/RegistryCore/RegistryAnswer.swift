import Schemas

/// An answer of Confluent's API.
package struct RegistryAnswer: Sendable {
  package let status: Int
  package let body: String

  init(_ json: ExactJSON) { self.init(text: json.text) }

  init(text: String) {
    status = 200
    body = text
  }

  package init(_ refusal: RegistryRefusal) {
    status = refusal.code.status
    body = ExactJSON.fields(["error_code": .integer(refusal.code.rawValue), "message": .string(refusal.message)]).text
  }
}

package struct RegistryRefusal: Error {
  /// Confluent's codes, which begin with their status. Its clients act on them.
  package struct Code: Equatable, Sendable {
    let rawValue: Int

    package init(_ rawValue: Int) { self.rawValue = rawValue }

    static let malformed = Code(400)
    package static let denied = Code(40301)
    static let unknownPath = Code(404)
    static let noSubject = Code(40401)
    static let noVersion = Code(40402)
    static let noSchema = Code(40403)
    static let subjectHidden = Code(40404)
    static let subjectNotHidden = Code(40405)
    static let versionHidden = Code(40406)
    static let versionNotHidden = Code(40407)
    static let noLevel = Code(40408)
    static let noMode = Code(40409)
    static let wrongMethod = Code(405)
    static let incompatible = Code(409)
    static let unprocessable = Code(422)
    static let invalidSchema = Code(42201)
    static let invalidVersion = Code(42202)
    static let invalidLevel = Code(42203)
    static let invalidMode = Code(42204)
    static let notPermitted = Code(42205)
    static let referenced = Code(42206)
    static let invalidSubject = Code(42208)
    package static let tooLarge = Code(42209)
    package static let unavailable = Code(50302)

    var status: Int { rawValue < 1000 ? rawValue : rawValue / 100 }
  }

  let code: Code
  let message: String

  package init(_ code: Code, _ message: String) {
    self.code = code
    self.message = message
  }

  init(unsupported name: String) {
    self.init(.unprocessable, "This registry does not support '\(name.prefix(200))': leave it out")
  }
}

extension ExactJSON {
  /// Leaves out the fields that are nil.
  static func fields(_ fields: KeyValuePairs<String, ExactJSON?>) -> ExactJSON {
    .object(fields.compactMap { name, value in value.map { Member(name, $0) } })
  }

  static func integer(_ number: some BinaryInteger) -> ExactJSON { .number("\(number)") }
}
