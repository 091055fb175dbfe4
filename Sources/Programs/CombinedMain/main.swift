import Glibc
import Logctl
import Logd
import Operator

// Most of each program is the same libraries, so the images hold one file under three names.
switch CommandLine.arguments.first?.split(separator: "/").last {
case "logd": await runLogd()
case "logctl": await runLogctl()
case "proglog-operator": await runOperator()
default:
  let message = "Error: this file is three programs; run it through a link named logd, logctl or proglog-operator\n"
  write(STDERR_FILENO, message, message.utf8.count)
  exit(64)  // Wrong usage, as in all three.
}
