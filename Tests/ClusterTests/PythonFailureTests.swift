import TestSupport
import Testing

@Suite struct PythonFailureTests {
  private func traceback(line: Int, _ exception: String) -> String {
    """
    Traceback (most recent call last):
      File "/tests/a.py", line 1, in <module>
      File "/tests/a.py", line \(line), in check
        send()
      File "/library.py", line 9, in send
    \(exception)
    """
  }

  private func cause(_ lines: String...) -> String {
    PythonFailure.cause(in: lines.joined(separator: "\n"), of: "/tests/a.py")
  }

  @Test func `The cause is the last exception, at the script's last frame`() {
    let found = cause(traceback(line: 2, "OSError"), traceback(line: 3, "KeyError: 1"), "Unclosed producer")
    #expect(found == "a.py, line 3, in check: KeyError: 1")
  }

  @Test func `Logged tracebacks do not hide a failed test`() {
    let logged = traceback(line: 2, "OSError")
    let found = cause(
      logged, String(repeating: "=", count: 70), "FAIL: test", traceback(line: 3, "AssertionError"), "Ran 1 test",
      logged)
    #expect(found == "a.py, line 3, in check: AssertionError")
  }

  @Test func `A script that hangs or exits has a cause too`() {
    let hang = cause("Timeout (0:02:00)!", #"  File "/tests/a.py", line 5 in commit"#, #"  File "/tests/a.py", line 1"#)
    #expect(hang == "a.py, line 5 in commit: Timeout (0:02:00)!")
    #expect(cause("starting", "set BROKERS") == "set BROKERS")
  }
}
