package import LogFormat

extension DerivedState {
  /// Whether a log that starts at this entry has lost segments that no merge has replaced, as when somebody deletes the
  /// oldest files. While `log` is the only topic, a member with a full disk removes expired segments early by itself.
  package func lacksNeededEntries(startingAt start: LogIndex) -> Bool {
    !topics.isUnused && topics.neededFrom.rawValue > 0 && topics.neededFrom < start
  }
}
