import Archive

/// Whether a request names its bucket in the host or in the path, as `addressing_style` does for AWS's own tools.
enum AddressingStyle: String {
  case auto, path, virtual

  /// AWS has no variable for it, and a pod has no profile.
  private static let variable = "PROGLOG_ARCHIVE_ADDRESSING_STYLE"

  init(_ settings: AWSSettings) throws(ArchiveError) {
    // A profile that cannot be read is reported by the settings that need it.
    let profile = try? settings.profile()
    let text = settings.variable(Self.variable) ?? profile?["s3.addressing_style"] ?? "auto"
    guard let style = Self(rawValue: text.lowercased()) else {
      let origin =
        settings.variable(Self.variable) == nil ? "addressing_style of \(profile?.origin ?? "")" : Self.variable
      throw ArchiveError("\(origin): \"\(text)\" is not known; write auto, path or virtual")
    }
    self = style
  }

  func putsInHost(_ bucket: some StringProtocol, of endpoint: Endpoint, isCustom: Bool) -> Bool {
    switch self {
    case .path: false
    case .virtual: !endpoint.isIPAddress
    // Amazon's certificates do not cover a bucket with a dot as a host, and other services seldom have such hosts at all. FIPS
    // endpoints take nothing else.
    case .auto: !bucket.contains(".") && (!isCustom || endpoint.isAmazonS3 && endpoint.host.hasPrefix("s3-fips."))
    }
  }
}
