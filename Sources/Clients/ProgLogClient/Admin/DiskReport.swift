import ProgLogAPI

/// The use of a node's file system. `DiskStatus` in admin.proto describes the fields.
package struct DiskReport: Sendable, Hashable {
  package var totalBytes: UInt64 = 0
  package var freeBytes: UInt64 = 0
  package var requiredBytes: UInt64 = 0
  package var logBytes: UInt64 = 0
  package var evictableBytes: UInt64 = 0

  package init() {}

  init(_ status: Proglog_Admin_V1_DiskStatus) {
    self.totalBytes = status.totalBytes
    self.freeBytes = status.freeBytes
    self.requiredBytes = status.requiredBytes
    self.logBytes = status.logBytes
    self.evictableBytes = status.evictableBytes
  }
}
