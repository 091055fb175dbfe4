/// The files of `Web`, which are part of the program. Package.swift lists them too.
enum PageFiles {
  static let html = PackageResources.console_html
  static let css = PackageResources.console_css

  static let modules: [String: [UInt8]] = [
    "access.js": PackageResources.access_js,
    "api.js": PackageResources.api_js,
    "backups.js": PackageResources.backups_js,
    "bytes.js": PackageResources.bytes_js,
    "changes.js": PackageResources.changes_js,
    "cluster.js": PackageResources.cluster_js,
    "console.js": PackageResources.console_js,
    "deleted.js": PackageResources.deleted_js,
    "difference.js": PackageResources.difference_js,
    "dom.js": PackageResources.dom_js,
    "download.js": PackageResources.download_js,
    "format.js": PackageResources.format_js,
    "forms.js": PackageResources.forms_js,
    "groups.js": PackageResources.groups_js,
    "history.js": PackageResources.history_js,
    "mirrors.js": PackageResources.mirrors_js,
    "plot.js": PackageResources.plot_js,
    "produce.js": PackageResources.produce_js,
    "queues.js": PackageResources.queues_js,
    "record.js": PackageResources.record_js,
    "records.js": PackageResources.records_js,
    "scan.js": PackageResources.scan_js,
    "schemas.js": PackageResources.schemas_js,
    "settings.js": PackageResources.settings_js,
    "table.js": PackageResources.table_js,
    "topics.js": PackageResources.topics_js,
    "transactions.js": PackageResources.transactions_js,
    "trend.js": PackageResources.trend_js,
  ]
}
