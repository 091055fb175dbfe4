import CommitLog
import FoundationEssentials
import LogFormat
import NIOCore
import ProgLogAPI
import ReplicatedState

/// The messages of `ReadLog`.
extension LogPart.Request {
  init(_ message: Proglog_Admin_V1_ReadLogRequest) {
    self = message.wantsState ? .state(before: LogIndex(message.index)) : .entries(from: LogIndex(message.index))
  }

  var message: Proglog_Admin_V1_ReadLogRequest {
    var message = Proglog_Admin_V1_ReadLogRequest()
    switch self {
    case .entries(let index): message.index = index.rawValue
    case .state(let index): (message.index, message.wantsState) = (index.rawValue, true)
    }
    return message
  }
}

extension LogPart {
  struct Unreadable: Error, CustomStringConvertible {
    var description: String { "its answer cannot be read by this version" }
  }

  init(_ message: Proglog_Admin_V1_ReadLogResponse) throws {
    switch message.part {
    case .entries(let data):
      var (bytes, entries) = (ByteBuffer(bytes: data), [RecordBatch]())
      while bytes.readableBytes > 0 { entries.append(try RecordBatch(decoding: &bytes)) }
      self = .entries(entries)
    case .state(let found):
      guard found.nextIndex > 0, let state = DerivedState(decodingForReplica: ByteBuffer(bytes: found.content)) else {
        throw Unreadable()
      }
      let end = LogEnd(
        nextIndex: LogIndex(found.nextIndex), nextOffset: Offset(found.nextOffset), lastTerm: Term(found.lastTerm))
      self = .state(state, before: end)
    case nil: throw Unreadable()
    }
  }

  var message: Proglog_Admin_V1_ReadLogResponse {
    var message = Proglog_Admin_V1_ReadLogResponse()
    switch self {
    case .entries(let entries):
      message.entries = entries.reduce(into: Data()) { data, entry in
        entry.buffer.withUnsafeReadableBytes { data.append(contentsOf: $0) }
      }
    case .state(let state, let end):
      message.state.nextIndex = end.nextIndex.rawValue
      message.state.nextOffset = end.nextOffset.rawValue
      message.state.lastTerm = end.lastTerm.rawValue
      message.state.content = Data(state.encodedForReplica().readableBytesView)
    }
    return message
  }
}
