// Command grpcbench is the gRPC client of the benchmark `earlier`.
//
//	grpcbench load [-callers N] [-seconds S] [-rounds N] [-bytes N] [-batch N] [-in-flight N]
//	               KIND=ADDRESS[,ADDRESS...][/PID,...]...
//	grpcbench leader [-within S] KIND=ADDRESS[,ADDRESS...]
package main

import (
	"fmt"
	"os"
)

func main() {
	commands := map[string]func([]string) error{"load": load, "leader": leader}
	if len(os.Args) < 2 || commands[os.Args[1]] == nil {
		fmt.Fprintln(os.Stderr, "usage: grpcbench load | leader, each with -h")
		os.Exit(64)
	}
	if err := commands[os.Args[1]](os.Args[2:]); err != nil {
		fmt.Fprintln(os.Stderr, "grpcbench:", err)
		os.Exit(1)
	}
}
