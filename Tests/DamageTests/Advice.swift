/// A step that a message tells an administrator to take.
enum Advice: Hashable {
  /// `logctl log`, with these words and the directory.
  case tool([String])
  /// Start the node as it is.
  case start
  /// Start the node with an empty directory.
  case replace
  /// `logctl cluster remove`, and then the same. One of two voters needs this order.
  case removeAndReplace
  /// Take a file out of the directory, and repeat the command that has said so.
  case moveAway(file: String)
  /// `logctl cluster recover` at the reading member, after which the node is replaced.
  case recoverAtReader
  /// `logctl cluster promote`.
  case promote(member: String)
  /// `logctl cluster accept-loss`.
  case acceptLoss

  static let repair = Advice.tool(["repair"])
  static let discard = Advice.tool(["repair", "--discard-from-damage"])
  static let salvage = Advice.tool(["dump", "--salvage"])

  /// Returns the steps in the order in which the node's text has them, without those whose stated condition is false.
  ///
  /// Advice to put files back or to restore a backup is left out, because this administrator has neither.
  static func steps(in text: String, of node: Int, in site: Site) -> [Advice] {
    let isAlone = site.directories.count == 1
    let hasOtherVoters = site.voters > 1 || node >= site.voters
    let hasOnlyReader = !isAlone && !hasOtherVoters
    let phrases: [(words: String, holds: Bool, advice: Advice)] = [
      ("In a cluster, start the server", !isAlone, .start),
      ("The server starts without it", !isAlone, .start),
      ("Replace this member, or, if it is the only voter", hasOtherVoters, .replace),
      ("replace this member if there are other voters", hasOtherVoters, .replace),
      ("Replace this member: remove it", true, .replace),
      ("Replace this member, or restore a backup", true, .replace),
      ("Replace this node", true, .replace),
      ("remove it from the cluster and replace it", hasOtherVoters, .removeAndReplace),
      ("and then replace the node", true, .replace),
      ("if it is the only voter, run 'logctl log repair'", !hasOtherVoters, .repair),
      ("if none can, restore a backup, or stop the node and run 'logctl log repair'", true, .repair),
      ("without any, stop it and run 'logctl log repair'", isAlone, .repair),
      ("'logctl log dump --salvage'", true, .salvage),
      ("run 'logctl cluster recover' at that member, and replace this node", hasOnlyReader, .recoverAtReader),
      ("Without another copy, --discard-from-damage", isAlone, .discard),
      ("On a single node without tiering, --discard-from-damage", isAlone, .discard),
      ("Otherwise repeat with --discard-from-damage", true, .discard),
      ("Otherwise --discard-from-damage", true, .discard),
      ("accept the loss with 'logctl log repair --discard-from-damage'", isAlone, .discard),
      ("finish it with 'logctl log repair --discard-from-damage'", true, .discard),
      ("start the server and run 'logctl cluster accept-loss'", true, .acceptLoss),
      ("give them up with 'logctl cluster accept-loss'", true, .acceptLoss),
    ]
    var steps: [(position: String.Index, advice: Advice)] = phrases.filter(\.holds).compactMap { phrase in
      text.firstRange(of: phrase.words).map { ($0.lowerBound, phrase.advice) }
    }
    if let match = text.firstMatch(of: /run 'logctl cluster promote ([^']+)'/) {
      steps.append((match.range.lowerBound, .promote(member: String(match.1))))
    }
    if let match = text.firstMatch(of: /move (\S+) out of the directory/) {
      steps.append((match.range.lowerBound, .moveAway(file: String(match.1))))
    }
    return steps.sorted { $0.position < $1.position }.map(\.advice)
  }
}
