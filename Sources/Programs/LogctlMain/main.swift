import Logctl

await runLogctl()
