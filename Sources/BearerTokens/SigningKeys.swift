import JWTKit

/// The public keys of an issuer.
struct SigningKeys: Sendable {
  let collection: JWTKeyCollection
}
