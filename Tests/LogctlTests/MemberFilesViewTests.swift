import Testing

@testable import Logctl

@Suite("logctl log status")
struct MemberFilesViewTests {
  @Test("a member that does not answer is in both formats, with its reason and no figures")
  func silentMember() throws {
    let disk = MemberFilesView.Disk(
      segments: 2, files: 1, mergedBytes: 300, lackingFiles: 0, freeBytes: 2000, doing: nil)
    let members = [
      MemberFilesView(name: "a", disk: disk, archiveProblem: "403"), MemberFilesView(name: "b", error: "gone"),
    ]
    #expect(
      MemberFilesView.table(members) == """
        NAME  SEGMENTS  FILES  MERGED  LACKING  FREE    DOING
        a     2         1      300 B   0        2.0 kB  -
        the backup has a problem: 403
        b does not answer: gone

        """)
    #expect(
      String(decoding: try members.flatMap { try JSONText.line($0) }, as: UTF8.self) == """
        {"archive_problem":"403","disk":{"files":1,"free_bytes":2000,"lacking_files":0,"merged_bytes":300,"segments":2},"name":"a"}
        {"error":"gone","name":"b"}

        """)
  }
}
