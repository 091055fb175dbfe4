import LogFormat

/// The names under which entries are uploaded, and in what order. A value without I/O.
///
/// Any of the pieces that are uploaded together may be missing after a crash. A later time beyond such a gap would make
/// a restore of the newest moment refuse, as it must when a piece is lost. So these pieces repeat the time that the
/// archive has reached, and a piece without entries moves the time on once all are there.
struct UploadPlan: Equatable {
  /// Consecutive entries that were read from the log.
  struct Part {
    var entries: Range<LogIndex>
    var lastAppendTime: Timestamp
  }

  /// How far a piece's time may be before its entries. A restore takes a whole piece if that is a minute before the wanted time.
  private static let maximumUnderstatement = Duration.seconds(30)

  /// For the first parts, in their order. The other parts wait for the next plan.
  var together: [ArchiveIndex.Piece]
  var afterwards: ArchiveIndex.Piece?

  /// - Parameters:
  ///   - end: behind entries that include all that was acknowledged before `time`.
  ///   - reached: the newest moment that can be restored, if the first part continues it.
  init(_ parts: [Part], end: LogIndex, time: Timestamp, reached: Timestamp?) {
    together = parts.map { part in
      let isLast = part.entries.upperBound >= end
      return ArchiveIndex.Piece(
        entries: part.entries, until: isLast ? time : min(time, part.lastAppendTime.advanced(by: .microseconds(-1))))
    }
    guard let reached else { return }
    let close = parts.prefix { $0.lastAppendTime <= reached.advanced(by: Self.maximumUnderstatement) }
    together = Array(together.prefix(max(1, close.count)))
    guard together.count > 1, let last = together.last else { return }
    afterwards = ArchiveIndex.Piece(entries: last.entries.upperBound..<last.entries.upperBound, until: last.until)
    for slot in together.indices { together[slot].until = min(together[slot].until, reached) }
  }
}

extension ArchiveIndex {
  /// An idle cluster says this often that nothing was written: a quarter of the 20 minutes after which the alert fires.
  static let idlePause = Duration.seconds(300)

  /// Whether a piece without entries is due, when the archive has all entries. The pauses double while the log is idle.
  func needsEmptyPiece(_ time: Timestamp) -> Bool {
    guard let run = runs.last, run.latest.until >= bases.last?.time ?? run.until else { return true }
    let told = run.until
    let written = pieces.last { !$0.entries.isEmpty }?.until ?? told
    let idle = Duration.microseconds(max(0, told.microseconds - written.microseconds))
    return time > told && time >= told.advanced(by: min(idle, Self.idlePause))
  }
}
