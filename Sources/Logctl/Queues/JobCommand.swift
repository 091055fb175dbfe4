import Basics
import Glibc
import ProgLogClient

/// The command of `logctl queues work`. No part of a record ever becomes one of its words, or the name of a variable.
struct JobCommand {
  /// EX_DATAERR of sysexits.h. Programs do not return it by accident, as they do 1 and 2.
  static let rejectionStatus: Int32 = 65
  /// EX_TEMPFAIL, which postpones a job if the user asks for that.
  static let postponingStatus: Int32 = 75
  /// Linux does not start a program that has a variable of 128 KiB.
  static let maximumVariableBytes = 96 << 10
  private static let prefix = "PROGLOG_JOB_"
  /// Linux reads so much of a script's first line.
  private static let firstLineBytes = 256

  let words: [String]
  let inherited: [String: String]

  func environment(for job: QueueJob) -> [String: String] {
    var own = [
      "QUEUE": job.queue, "TOPIC": job.topic, "PARTITION": "\(job.partition)", "OFFSET": "\(job.offset)",
      "DELIVERY": "\(job.deliveryCount)",
    ]
    own["TIMESTAMP"] = job.record.timestampMilliseconds?.description
    own["KEY"] = job.key?.percentEncoded
    let headers = job.record.headers.map { header -> String in
      header.name.percentEncoded + (header.value.map { "=" + $0.percentEncoded } ?? "")
    }
    own["HEADERS"] = headers.joined(separator: "&")
    if job.value == nil { own["TOMBSTONE"] = "1" }
    let omitted = own.filter { $0.value.utf8.count > Self.maximumVariableBytes }.keys.sorted()
    if !omitted.isEmpty { own["OMITTED"] = omitted.joined(separator: ",") }
    var environment = self.inherited.filter { !$0.key.hasPrefix(Self.prefix) }
    for (name, value) in own where !omitted.contains(name) { environment[Self.prefix + name] = value }
    return environment
  }

  /// Finds the usual reasons why a program does not start, before a delivery is spent on it.
  func check() throws {
    func failure(_ cause: String) -> CommandFailure { CommandFailure("cannot run \(self.words[0]): \(cause)") }
    guard let path = self.find(self.words[0]) else {
      throw failure(
        "there is no such executable file: check its path and its mode, and give each argument as its own word")
    }
    let descriptor = open(path, O_RDONLY | O_CLOEXEC)
    // A program can be executable without being readable.
    guard descriptor >= 0 else { return }
    defer { close(descriptor) }
    var bytes = [UInt8](repeating: 0, count: Self.firstLineBytes)
    let count = read(descriptor, &bytes, Self.firstLineBytes)
    let head = bytes.prefix(max(count, 0))
    guard head.starts(with: "#!".utf8) else {
      if head.contains(0) { return }
      throw failure("a script must begin with a line such as #!/bin/sh")
    }
    let line = head.dropFirst(2).prefix { $0 != UInt8(ascii: "\n") }
    let names = line.split { " \t".utf8.contains($0) }.map { String(decoding: $0, as: UTF8.self) }
    let usesEnv = names.count == 2 && names[0].hasSuffix("/env") && !names[1].hasPrefix("-")
    if let missing = names.prefix(usesEnv ? 2 : 1).first(where: { self.find($0) == nil }) {
      throw failure("its first line names \(missing.debugDescription), which is not installed")
    }
  }

  /// Searches as execvp(3) does.
  private func find(_ name: String) -> String? {
    let folders = (self.inherited["PATH"] ?? "/bin:/usr/bin").split(separator: ":", omittingEmptySubsequences: false)
    let paths = name.contains("/") ? [name] : folders.map { $0.isEmpty ? name : "\($0)/\(name)" }
    // Only a directory is found with a slash behind its name. Debug builds cannot use `stat` here without importing CoreFoundation.
    return paths.first { access($0, X_OK) == 0 && access("\($0)/", F_OK) != 0 }
  }
}
