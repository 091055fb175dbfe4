import Synchronization
import X509

#if canImport(FoundationEssentials)
package import FoundationEssentials
#else
package import Foundation
#endif

/// The two things that can end the validity of a verified chain: the time, and the removal of its authority from the bundle.
package struct ChainValidity: Sendable {
  /// The earliest end among its certificates.
  package let end: Date
  /// One of ``TrustBundle/keys``.
  package let authorityKey: ArraySlice<UInt8>

  /// - Parameter path: from the leaf to the authority.
  init(_ path: [Certificate]) {
    end = path.reduce(.distantFuture) { min($0, $1.notValidAfter) }
    authorityKey = path.last?.publicKey.subjectPublicKeyInfoBytes ?? []
  }
}

extension TrustBundle {
  /// The authorities' public keys. An authority that is renewed with the same key still vouches for what it has signed.
  package var keys: Set<ArraySlice<UInt8>> { Set(authorities.map(\.publicKey.subjectPublicKeyInfoBytes)) }
}

/// The issuers of the chains that were verified with one bundle, because a resumed session has only its leaf. It grows with the
/// number of authorities, and not of peers.
final class KnownIssuers: Sendable {
  /// Each leads from an issuer to an authority of the bundle.
  private let paths = Mutex<Set<[Certificate]>>([])

  func note(_ path: [Certificate]) { paths.withLock { _ = $0.insert(Array(path.dropFirst())) } }

  /// Returns the path from `leaf` to an authority that lasts longest.
  func path(from leaf: Certificate) -> [Certificate]? {
    paths.withLock { $0 }.filter { $0.first?.hasSigned(leaf) == true }
      .max { ChainValidity($0).end < ChainValidity($1).end }
      .map { [leaf] + $0 }
  }
}
