import CBuildCommit
import Logctl
import Logd
import Operator
import Telemetry

BuildVersion.setCommit(String(cString: proglog_build_commit()))

// Most of each program is the same libraries, so there is one file under three names.
switch CommandLine.arguments.first?.split(separator: "/").last {
case "logd": await runLogd()
case "proglog-operator": await runOperator(settingsCheck: faultOfLogdSettings)
// A download is called logctl-linux-amd64, or whatever its owner likes.
default: await runLogctl()
}
