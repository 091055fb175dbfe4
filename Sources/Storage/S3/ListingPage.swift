/// One answer to ListObjectsV2.
struct ListingPage {
  /// With keys below the folder.
  private(set) var objects: [(key: String, bytes: UInt64)] = []
  /// Asks for the next page; nil on the last.
  private(set) var next: String?

  /// Nil: the text is not a whole page of that folder.
  init?(_ text: XMLText, folder: String) {
    guard text.contains("</ListBucketResult>") else { return nil }
    for object in text.all("Contents") {
      guard let key = object["Key"], key.utf8.starts(with: folder.utf8),
        let size = object["Size"].flatMap({ UInt64($0) })
      else {
        return nil
      }
      objects.append((String(decoding: key.utf8.dropFirst(folder.utf8.count), as: UTF8.self), size))
    }
    guard text["IsTruncated"] == "true" else { return }
    next = text["NextContinuationToken"]
    if next == nil { return nil }
  }
}
