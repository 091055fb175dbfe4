import Archive
import LogFormat
import S3

/// The periods that an archive can restore, read with the caller's own credentials for S3.
struct BackupsSource: Sendable {
  struct Listing: Encodable, Sendable {
    struct Period: Encodable, Sendable {
      let cluster: String
      /// RFC 3339.
      let from: String
      let to: String
      /// The total size of all periods of that cluster.
      let storedBytes: UInt64
    }

    /// `nil`: the caller has named no archive.
    var url: String?
    var periods: [Period] = []
  }

  /// A listing takes one request for each thousand objects, and those cost money.
  private static let freshness = Duration.seconds(30)

  let url: String?
  let host: any ConsoleHost
  private let shared = SharedAnswer<Listing>(lifetime: Self.freshness)

  init(url: String?, host: any ConsoleHost) {
    self.url = url
    self.host = host
  }

  func archive() async throws -> Listing {
    guard let url else { return Listing() }
    return try await self.shared.value {
      let environment: S3Location.Environment = { self.host.environmentVariable($0) }
      var listing = Listing(url: url)
      try await S3Store.with(S3Location(url, environment), environment: environment) { store in
        listing.periods = ArchiveIndex.all(in: try await store.list("")).flatMap { index in
          index.periods.map {
            Listing.Period(
              cluster: index.cluster, from: $0.seconds.first, to: $0.seconds.last, storedBytes: index.bytes)
          }
        }
      }
      return listing
    }
  }
}
