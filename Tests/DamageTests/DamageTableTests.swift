import Foundation
import LogFormat
import SimulatorCore
import Testing

/// Every kind of file against every harm; see docs/internals/testing.md.
struct DamageTableTests {
  @Test(arguments: Scene.Members.allCases, Scene.Contents.allCases)
  func `Every harm to every file keeps the four properties`(members: Scene.Members, contents: Scene.Contents) throws {
    let label = "\(members.rawValue), \(contents.rawValue)"
    if let replayed = Cell.replayed, replayed.contains(":"), !replayed.hasPrefix(label) { return }
    let began = ContinuousClock.now
    let scene = try Scene(members, contents, version: .released)
    print("SCENE \(label) \(ContinuousClock.now - began) \(scene.site.directories[members.victim].files.map { "\($0.key.drop { $0 == "0" }) \($0.value.count)" }.sorted())")
    for var cell in try cells(of: scene) where Cell.replayed.map({ cell.name.contains($0) }) ?? true {
      if let skip = ProcessInfo.processInfo.environment["SKIP"], cell.name.contains(try Regex(skip)) { continue }
      let began = ContinuousClock.now
      let violations = try cell.check()
      print("CELL \(cell.name) \(Int((ContinuousClock.now - began) / .milliseconds(1)))")
      for violation in violations { print("FAIL \(cell.name) => \(violation)") }
      fflush(nil)
    }
  }

  private func cells(of scene: Scene) throws -> [Cell] {
    let original = scene.site.directories[scene.members.victim]
    let files = original.files
    for file in files.keys {
      #expect(Row.all.contains { $0.matches(file) }, "\(file) is a new kind of file: add a row for it")
    }
    var cells = [Cell("no harm", in: scene, harm: { _ in }, undo: { _ in })]
    for row in Row.all where row.scenes.contains(scene.contents) {
      for (label, file) in row.choose(among: files.keys) {
        let sound = files[file] ?? []
        for harm in Harm.allCases {
          guard let content = harm.content(of: file, row, in: scene, sound: sound) else { continue }
          let cell = try Cell("\(label) \(harm.rawValue)", in: scene, isUnreadable: harm == .unreadable) {
            if harm == .unreadable { $0.change { $0.forbid(DataDirectory.path(of: file)) } } else { try $0.set(file, to: content) }
          } undo: {
            if harm == .unreadable { $0.change { $0.permitAll() } } else { try $0.set(file, to: sound) }
          }
          cells.append(cell)
        }
      }
    }
    guard scene.contents == .log || scene.contents == .topics else { return cells }
    let oldest = files.keys.filter { $0.hasSuffix(".store") }.sorted().prefix(2)
    cells.append(
      try Cell("two oldest stores removed", in: scene) {
        for file in oldest { try $0.set(file, to: nil) }
      } undo: {
        for file in oldest { try $0.set(file, to: files[file]) }
      })
    // The new entries end before the forgotten ones, with them, or after them.
    for writes in [1, Scene.recordsSinceCopy, 3 * Scene.recordsSinceCopy] {
      let what = "directory replaced by an older copy, then \(writes) written"
      var cell = Cell(what, in: scene, harm: { $0 = scene.coldCopy }, undo: { $0 = original })
      cell.writes = writes
      cells.append(cell)
    }
    return cells
  }
}
