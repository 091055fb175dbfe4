package import Basics
package import X509

#if canImport(FoundationEssentials)
package import FoundationEssentials
#else
package import Foundation
#endif

/// An authority in a directory, and the certificates that it makes beside it:
///
///     ca.pem                what everybody trusts: the authority, and in a roll also the other one
///     ca-key.pem            the key that signs
///     ca-next-key.pem       in a roll: the key that will sign
///     ca-previous-key.pem   in a roll: the key that has signed
///     NAME.pem, NAME-key.pem
///
/// Which certificate in `ca.pem` signs, the key tells. So each step of a roll is one rename, before or after which a crash
/// leaves everything in order.
package struct AuthorityDirectory: Sendable {
  package let path: String

  package init(_ path: String) { self.path = path }

  package var bundlePath: String { "\(path)/ca.pem" }
  package var keyPath: String { "\(path)/ca-key.pem" }
  var nextKeyPath: String { "\(path)/ca-next-key.pem" }
  var previousKeyPath: String { "\(path)/ca-previous-key.pem" }

  /// Makes an authority.
  ///
  /// - Parameter overwrites: whether another one is replaced, and with it all that it has signed.
  package func create(
    name: String, lifetime: Duration = Lifetime.authority, now: Date, overwrites: Bool = false
  ) throws(AuthorityError) -> CertificateAuthority {
    let authority = try issuing(path) { () throws(IssuingError) in
      try CertificateAuthority(creating: name, lifetime: lifetime, now: now)
    }
    // Before anything is written: half of a pair would be left else.
    guard overwrites || ![bundlePath, keyPath].contains(where: SmallFile.exists) else {
      throw .exists(directory: path)
    }
    try file { () throws(FileError) in try SmallFile.makeDirectory(path) }
    do {
      try write(authority.privateKeyText, keyPath, .secret, overwrites)
      try write(authority.certificateText, bundlePath, .shared, overwrites)
    } catch AuthorityError.file(let error) where error.problem == .exists {
      throw .exists(directory: path)
    }
    if overwrites {
      for key in [nextKeyPath, previousKeyPath] { try file { () throws(FileError) in try SmallFile.remove(key) } }
    }
    return authority
  }

  /// Who is trusted.
  package func trust() throws(AuthorityError) -> TrustBundle {
    guard SmallFile.exists(bundlePath) else { throw .none(directory: path) }
    return try CertificateFiles.trust(bundlePath)
  }

  /// Who signs.
  package func authority() throws(AuthorityError) -> CertificateAuthority { try authority(keyPath) }

  func authority(_ keyPath: String) throws(AuthorityError) -> CertificateAuthority {
    let trust = try trust()
    let key = try CertificateFiles.privateKey(keyPath)
    return try issuing(keyPath) { () throws(IssuingError) in try CertificateAuthority(in: trust, privateKey: key) }
  }
}

extension AuthorityDirectory {
  /// Makes a certificate, and files for it.
  ///
  /// - Parameters:
  ///   - pair: where to; nil for files in this directory with the certificate's name.
  ///   - overwrites: whether files that exist are replaced.
  package func issue(
    _ request: CertificateRequest, to pair: KeyPairFiles? = nil, now: Date, overwrites: Bool = false
  ) throws(AuthorityError) -> (certificate: Certificate, files: KeyPairFiles) {
    let authority = try authority()
    let files = if let pair { pair } else { try KeyPairFiles(name: request.name, in: path) }
    let issued = try issuing(path) { () throws(IssuingError) in try authority.issue(request, now: now) }
    // The key first: whoever reads the pair in between sees that it does not fit, and waits.
    try write(issued.privateKeyText, files.key, .secret, overwrites)
    try write(issued.certificateText, files.certificate, .shared, overwrites)
    return (issued.certificate, files)
  }

  /// Makes a certificate anew, with the same names and another key, in its own files.
  ///
  /// - Parameters:
  ///   - lifetime: nil for that of the old one.
  ///   - isForced: also when it is not due.
  /// - Returns: nil when it is not due: it has more than a third of its life, and is of the authority that signs now.
  package func renew(
    _ files: KeyPairFiles, lifetime: Duration? = nil, now: Date, isForced: Bool = false
  ) throws(AuthorityError) -> Certificate? {
    let authority = try authority()
    let old = try Self.leaf(files.certificate)
    let isOurs = authority.certificate.publicKey.isValidSignature(old.signature, for: old)
    guard isForced || !isOurs || Lifetime.isRenewalDue(old, now: now) else { return nil }
    // One that was cut short by the end of its authority is not to be cut short for ever.
    let wasCut = try trust().authorities.contains { $0.notValidAfter == old.notValidAfter }
    let request = try issuing(files.certificate) { () throws(IssuingError) in
      try CertificateRequest(renewing: old, lifetime: lifetime ?? (wasCut ? Lifetime.leaf : nil))
    }
    return try issue(request, to: files, now: now, overwrites: true).certificate
  }

  /// The files with certificates beside the authority, by their names.
  package func leaves() throws(AuthorityError) -> [String] {
    let names = try file { () throws(FileError) in try SmallFile.names(in: path) }
    return names.filter(KeyPairFiles.isLeaf).map { "\(path)/\($0)" }
  }

  /// The first certificate of a file.
  package static func leaf(_ path: String) throws(AuthorityError) -> Certificate {
    try CertificateFiles.certificates(path)[0]
  }

  func write(
    _ text: () throws(IssuingError) -> String, _ path: String, _ mode: SmallFile.Mode, _ overwrites: Bool
  ) throws(AuthorityError) {
    let text = try issuing(path, text)
    try file { () throws(FileError) in try SmallFile.write(text, to: path, mode, overwrites: overwrites) }
  }

  func file<Value>(_ body: () throws(FileError) -> Value) throws(AuthorityError) -> Value {
    do { return try body() } catch { throw .file(error) }
  }

  func issuing<Value>(_ path: String, _ body: () throws(IssuingError) -> Value) throws(AuthorityError) -> Value {
    do { return try body() } catch { throw .issuing(path: path, error) }
  }
}

/// Why something cannot be done with an authority's directory.
package enum AuthorityError: Error, Hashable {
  case file(FileError)
  case pem(path: String, PEMError)
  case issuing(path: String, IssuingError)
  /// There is no authority.
  case none(directory: String)
  case exists(directory: String)
  /// The name of a certificate would make a file that means something else.
  case reservedName(String)
  /// The step of a roll does not follow from where it is.
  case wrongStage(RollStage)
  /// Certificates that nobody would believe any more.
  case stillInUse(by: [String])
}

extension AuthorityError: CustomStringConvertible {
  package var description: String {
    switch self {
    case .file(let error): "\(error)"
    case .pem(let path, let error): "\(path): \(error)"
    case .issuing(let path, let error): "\(path): \(error)"
    case .none(let directory): "no authority in \(directory): 'logctl certs init --dir \(directory)' creates one"
    case .exists(let directory):
      """
      \(directory) already has an authority, and nobody would accept its certificates any more if it were replaced: \
      'logctl certs roll start' changes its key without that; --force replaces it anyway
      """
    case .reservedName(let name):
      "'\(name)' cannot be a file name: use letters, digits and .-_@, and do not begin with 'ca'; or see --out"
    case .wrongStage(let stage): "\(stage): \(stage.next)"
    case .stillInUse(let files):
      """
      still signed by the old authority: \(files.joined(separator: ", ")): make them anew with 'logctl certs renew', and \
      bring them to where they are used; --force finishes all the same
      """
    }
  }
}

/// How far the change of an authority's key is. Between two stages, all nodes and clients get what has changed.
package enum RollStage: String, Sendable, Hashable, CaseIterable {
  /// One authority.
  case none
  /// The new one is trusted as well, and the old one still signs.
  case trusted
  /// The new one signs, and the old one is still trusted.
  case signing
}

extension RollStage: CustomStringConvertible {
  package var description: String {
    switch self {
    case .none: "no roll is under way"
    case .trusted: "the new authority is in ca.pem, and the old one still signs"
    case .signing: "the new authority signs, and the old one is still in ca.pem"
    }
  }
}

extension RollStage {
  /// Advice on the commands that can be run next.
  package var next: String {
    switch self {
    case .none: "'logctl certs roll start' begins one"
    case .trusted: "next is 'logctl certs roll switch', or 'logctl certs roll abort' to take it back"
    case .signing: "next are 'logctl certs renew' and then 'logctl certs roll finish'"
    }
  }
}

// A new key for the authority, without a connection that is refused: see TrustBundle for the stages.
extension AuthorityDirectory {
  package func rollStage() -> RollStage {
    if SmallFile.exists(nextKeyPath) { return .trusted }
    return SmallFile.exists(previousKeyPath) ? .signing : .none
  }

  /// Makes a new authority, to be trusted beside the old one, which still signs.
  package func startRoll(
    name: String, lifetime: Duration = Lifetime.authority, now: Date
  ) throws(AuthorityError) -> CertificateAuthority {
    let old = try authority().certificate
    try require(.none)
    let new = try issuing(path) { () throws(IssuingError) in
      try CertificateAuthority(creating: name, lifetime: lifetime, now: now)
    }
    // Drop any authority that an interrupted attempt left in the bundle, because nobody has its key.
    let bundle = try pem(bundlePath) { () throws(PEMError) in try TrustBundle([old]).adding(new.certificate) }
    try write(bundle.text, bundlePath, .shared, true)
    try write(new.privateKeyText, nextKeyPath, .secret, false)
    return new
  }

  /// Lets the new authority sign. Everybody must have the bundle with both by now.
  package func switchRoll() throws(AuthorityError) -> CertificateAuthority {
    try require(.trusted)
    // That it is in the bundle is looked at before it is relied upon.
    let new = try authority(nextKeyPath)
    try file { () throws(FileError) in
      try SmallFile.link(keyPath, as: previousKeyPath)
      try SmallFile.move(nextKeyPath, to: keyPath)
    }
    return new
  }

  /// Takes back ``startRoll(name:lifetime:now:)``.
  package func abortRoll() throws(AuthorityError) {
    try require(.trusted)
    try trustOnly(authority())
    try file { () throws(FileError) in
      try SmallFile.remove(nextKeyPath)
      try SmallFile.remove(previousKeyPath)
    }
  }

  /// Trusts the new authority only, and deletes the old one's key.
  ///
  /// - Parameter isForced: also when certificates in this directory would not be believed any more.
  package func finishRoll(isForced: Bool = false) throws(AuthorityError) -> CertificateAuthority {
    try require(.signing)
    let authority = try authority()
    let stale = try leavesOfOthers(authority)
    guard isForced || stale.isEmpty else { throw .stillInUse(by: stale) }
    try trustOnly(authority)
    try file { () throws(FileError) in try SmallFile.remove(previousKeyPath) }
    return authority
  }

  private func trustOnly(_ authority: CertificateAuthority) throws(AuthorityError) {
    try write(authority.certificateText, bundlePath, .shared, true)
  }

  private func require(_ stage: RollStage) throws(AuthorityError) {
    let actual = rollStage()
    guard actual == stage else { throw .wrongStage(actual) }
  }

  /// The certificates beside an authority that it has not signed. What cannot be read is none of our business here.
  private func leavesOfOthers(_ authority: CertificateAuthority) throws(AuthorityError) -> [String] {
    let key = authority.certificate.publicKey
    return try leaves().filter { file in
      guard let leaf = try? Self.leaf(file) else { return false }
      return !key.isValidSignature(leaf.signature, for: leaf)
    }
  }

  private func pem<Value>(_ path: String, _ body: () throws(PEMError) -> Value) throws(AuthorityError) -> Value {
    do { return try body() } catch { throw .pem(path: path, error) }
  }
}
