package import NIOCore

/// Chooses how to log in. After version 0 the tokens are sent as bare frames, without a header.
package struct SaslHandshakeRequest: KafkaRequest, Hashable {
  package static let api = KafkaAPI.saslHandshake

  package var mechanism = ""

  package init() {}

  package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
    try coder.code(&mechanism)
  }

  package struct Response: Fields, Hashable {
    package var error = KafkaErrorCode.none
    package var mechanisms: [Text] = []

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try error.code(with: &coder)
      try coder.code(&mechanisms)
    }
  }
}

/// One step of a login.
package struct SaslAuthenticateRequest: KafkaRequest, Hashable {
  package static let api = KafkaAPI.saslAuthenticate

  package var token = ByteBuffer()

  package init() {}

  package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
    try coder.code(&token)
  }

  package struct Response: Fields, Hashable {
    package var error = KafkaErrorCode.none
    package var message: String?
    package var token = ByteBuffer()
    /// How soon the client has to log in again (KIP-368); 0: never.
    package var lifetimeMilliseconds: Int64 = 0

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try error.code(with: &coder)
      try coder.code(&message)
      try coder.code(&token)
      if coder.version >= 1 { try coder.code(&lifetimeMilliseconds) }
    }
  }
}
