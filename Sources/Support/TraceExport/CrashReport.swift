import Glibc
import Synchronization
import Telemetry

/// Says on standard error that the program has crashed. A release build traps without a word, and a container's log would just end.
package enum CrashReport {
  private static let signals = [
    (SIGILL, "SIGILL"), (SIGTRAP, "SIGTRAP"), (SIGSEGV, "SIGSEGV"), (SIGBUS, "SIGBUS"), (SIGABRT, "SIGABRT"),
    (SIGFPE, "SIGFPE"),
  ]

  /// Several times what the kernel needs for the registers of any processor.
  private static let signalStackBytes = 64 << 10

  /// All that the handler needs for one signal, because it may neither allocate nor lock.
  fileprivate struct Entry {
    var line: UnsafeMutablePointer<CChar>?
    var bytes = 0
    var previous = sigaction()
  }

  /// The address of an `Entry` for each signal's number. They are never freed.
  fileprivate static let entries = Atomic<UInt>(0)
  fileprivate static let hasReported = Atomic(false)

  /// Call it once, before other threads do any work.
  package static func install(program: String) {
    let count = Int(signals.map(\.0).max() ?? 0) + 1
    let table = UnsafeMutablePointer<Entry>.allocate(capacity: count)
    table.initialize(repeating: Entry(), count: count)
    entries.store(UInt(bitPattern: table), ordering: .releasing)
    // The first use of a static property takes a lock.
    hasReported.store(false, ordering: .releasing)
    for (number, name) in signals {
      let line =
        "\(program) \(BuildVersion.description) crashed with \(name). Unless the signal was sent to it, this is a bug: "
        + "report it with this line, the lines before it, and the command or settings without their passwords\n"
      let entry = table + Int(number)
      entry.pointee.line = strdup(line)
      entry.pointee.bytes = line.utf8.count
      var action = sigaction()
      action.__sigaction_handler.sa_sigaction = reportCrash
      action.sa_flags = SA_SIGINFO | SA_ONSTACK
      sigaction(number, &action, &entry.pointee.previous)
    }
  }

  /// Gives the calling thread a second stack, without which the handler cannot run when the first has overflowed. The stack is never
  /// freed, so this is for threads that last as long as the program.
  package static func coverStackOverflow() {
    let memory = UnsafeMutableRawPointer.allocate(byteCount: signalStackBytes, alignment: 16)
    var stack = stack_t(ss_sp: memory, ss_flags: 0, ss_size: signalStackBytes)
    sigaltstack(&stack, nil)
  }
}

/// Writes the line, and leaves the signal to whoever had it before: Swift's backtraces, or the system.
private func reportCrash(_ number: Int32, _ info: UnsafeMutablePointer<siginfo_t>?, _: UnsafeMutableRawPointer?) {
  let address = CrashReport.entries.load(ordering: .acquiring)
  guard let table = UnsafeMutablePointer<CrashReport.Entry>(bitPattern: address) else { abort() }
  let entry = table + Int(number)
  if !CrashReport.hasReported.exchange(true, ordering: .relaxed) {
    _ = write(STDERR_FILENO, entry.pointee.line, entry.pointee.bytes)
  }
  sigaction(number, &entry.pointee.previous, nil)
  // A faulting instruction runs again after the return, so the next handler gets its address. A signal that was sent does not come
  // again, and x86 goes on behind a breakpoint.
  if let info, info.pointee.si_code > 0, number != SIGTRAP { return }
  raise(number)
}
