import Logd
import Operator

await runOperator(settingsCheck: faultOfLogdSettings)
