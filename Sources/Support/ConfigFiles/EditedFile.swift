import Basics
import Glibc
import Synchronization
package import Yams

/// Why a file that people edit cannot be used: where, what is wrong, and what to write instead.
package struct EditedFileError: Error, Hashable, CustomStringConvertible {
  package var description: String

  package init(description: String) { self.description = description }
}

extension EditedFileError {
  package init(at node: Node, _ problem: String, _ allowed: String) {
    self.init(description: "\(node.mark.map { "line \($0.line): " } ?? "")\(problem); \(allowed)")
  }
}

extension EditedYAML {
  /// The mapping that a file has to be.
  ///
  /// - Parameter shape: what belongs into it.
  package static func mapping(of text: String, shape: String) throws(EditedFileError) -> Node.Mapping {
    let root: Node?
    do { root = try Self.root(of: text) } catch {
      let location = error.line.map { "line \($0): " } ?? ""
      throw EditedFileError(description: "\(location)\(error.text); \(error.remedy ?? shape)")
    }
    guard case .mapping(let mapping)? = root else {
      throw EditedFileError(description: "it is \(root == nil ? "empty" : "not a mapping"); \(shape)")
    }
    return mapping
  }
}

/// The contents of a file that may change while the node runs.
///
/// One that is broken or gone changes nothing: the last good one stays in force. Only an optional file may be removed.
package final class EditedFile<Contents: Sendable & Hashable>: Sendable {
  /// The result of checking the file for changes.
  package enum Outcome: Sendable, Hashable {
    /// It is what it was. When it could not be used then, it still cannot, and that was told.
    case unchanged
    case replaced(Contents)
    /// The previous contents stay in effect. An error that is not new is reported again only on an explicit reload.
    case failed(EditedFileError, isNew: Bool)
  }

  private struct State {
    var contents: Contents
    var version = ""
    /// As it was read last, whether it could be used or not.
    var text: [UInt8]?
    var failure: EditedFileError?
  }

  package let path: String?
  private let hasPasswords: Bool
  private let maximumBytes: Int
  /// The contents in effect while an optional file does not exist, or nil if the file must exist.
  private let contentsIfAbsent: Contents?
  private let decode: @Sendable ([UInt8]) throws(EditedFileError) -> Contents
  private let state: Mutex<State>

  /// - Parameters:
  ///   - path: nil: there is none, and `contents` stay.
  ///   - contents: until there was a good file.
  ///   - isOptional: whether `contents` are also in force whenever the file does not exist.
  package init(
    path: String?, maximumBytes: Int, otherwise contents: Contents, isOptional: Bool = false,
    hasPasswords: Bool = false,
    decode: @escaping @Sendable ([UInt8]) throws(EditedFileError) -> Contents
  ) {
    self.path = path
    self.hasPasswords = hasPasswords
    self.maximumBytes = maximumBytes
    contentsIfAbsent = isOptional ? contents : nil
    self.decode = decode
    state = Mutex(State(contents: contents))
  }

  /// Any thread.
  package var contents: Contents { state.withLock { $0.contents } }

  /// The version of the contents in force, as ``ReloadedFile`` defines it.
  package var version: String { state.withLock { $0.version } }

  /// Blocks on the disk; one call at a time.
  ///
  /// - Parameter isAsked: somebody wants to know, and is told again what is wrong.
  package func reload(isAsked: Bool = false) -> Outcome {
    guard let path else { return .unchanged }
    let text: [UInt8]
    do {
      text = try SmallFile.read(path, limit: maximumBytes)
    } catch {
      // Asked anew: a read can miss a file in the moment in which the kubelet swaps its directory.
      if let contentsIfAbsent, access(path, F_OK) != 0, errno == ENOENT {
        return state.withLock { state in
          // The file was absent before, so an override stays.
          if state.text == nil, state.failure == nil { return .unchanged }
          defer { state = State(contents: contentsIfAbsent) }
          return state.contents == contentsIfAbsent ? .unchanged : .replaced(contentsIfAbsent)
        }
      }
      return failed(EditedFileError(description: "\(error)"), text: nil, isAsked: isAsked)
    }
    let (isSeen, failure) = state.withLock { ($0.text == text, $0.failure) }
    if isSeen {
      guard let failure, isAsked else { return .unchanged }
      return .failed(failure, isNew: false)
    }
    do throws(EditedFileError) {
      let contents = try decode(text)
      let version = version(of: text)
      state.withLock { $0 = State(contents: contents, version: version, text: text, failure: nil) }
      return .replaced(contents)
    } catch {
      return failed(EditedFileError(description: "\(path): \(error)"), text: text, isAsked: isAsked)
    }
  }

  /// Puts `text` in force until the file changes.
  package func override(with text: [UInt8]) throws(EditedFileError) {
    guard text.count <= maximumBytes else {
      throw EditedFileError(description: "it is longer than \(maximumBytes) bytes")
    }
    let contents = try decode(text)
    let version = version(of: text)
    state.withLock { state in
      state.contents = contents
      state.version = version
    }
  }

  private func version(of text: [UInt8]) -> String {
    hasPasswords ? ReloadedFile.version(ofPasswords: text) : ContentHash([text]).description
  }

  private func failed(_ error: EditedFileError, text: [UInt8]?, isAsked: Bool) -> Outcome {
    state.withLock { state in
      let isNew = state.failure != error
      (state.text, state.failure) = (text, error)
      return isNew || isAsked ? .failed(error, isNew: isNew) : .unchanged
    }
  }
}
