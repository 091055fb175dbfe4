/// The use of a node's file system. `DiskStatus` in admin.proto describes the fields.
package struct DiskStatus: Hashable, Sendable {
  package var totalBytes: UInt64 = 0
  package var freeBytes: UInt64 = 0
  package var requiredBytes: UInt64 = 0
  package var logBytes: UInt64 = 0
  package var evictableBytes: UInt64 = 0

  package init() {}
}
