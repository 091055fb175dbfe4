package main

import (
	"flag"
	"fmt"
	"strings"
	"time"
)

// leader waits until a cluster is complete and prints the address of its leader.
func leader(arguments []string) error {
	flags := flag.NewFlagSet("leader", flag.ExitOnError)
	within := flags.Float64("within", 60, "seconds")
	flags.Parse(arguments)
	_, addresses, _, err := parseTarget(flags.Arg(0))
	if err != nil {
		return err
	}
	return eventually(time.Duration(*within*float64(time.Second)), func() error {
		address, err := findLeader(addresses)
		if err == nil {
			fmt.Println(address)
		}
		return err
	})
}

// parseTarget splits KIND=ADDRESS[,ADDRESS...][/PID,...].
func parseTarget(argument string) (target kind, addresses []string, processes string, err error) {
	name, rest, _ := strings.Cut(argument, "=")
	list, processes, _ := strings.Cut(rest, "/")
	target, known := kinds[name]
	if !known || list == "" {
		err = fmt.Errorf("%q is not KIND=ADDRESS with produce or produce-stream", argument)
	}
	return target, strings.Split(list, ","), processes, err
}

// pollInterval is short beside the elections that are waited for.
const pollInterval = 10 * time.Millisecond

// eventually looks again until there is no error, and returns the last one when the time is over.
func eventually(within time.Duration, look func() error) error {
	deadline := time.Now().Add(within)
	for {
		err := look()
		if err == nil {
			return nil
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("not within %v: %w", within, err)
		}
		time.Sleep(pollInterval)
	}
}
