import Logd

await runLogd()
