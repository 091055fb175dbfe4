import Operator

await runOperator()
