import ArgumentParser
import TraceExport

/// Where `logctl` begins.
package func runLogctl() async {
  CrashReport.install(program: "logctl")
  if ProgramName.current == .plugin {
    await PluginCommand.main()
  } else {
    await LogctlCommand.main()
  }
}
