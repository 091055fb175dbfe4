// The part that the drivers in Go share. Python/library_drivers.py describes the commands.
package main

import (
	"bufio"
	"fmt"
	"os"
	"strings"
	"time"
)

// A consumer waits this long after an error, so that a failing one leaves the processor to the others.
const retryPause = 100 * time.Millisecond

var brokers = strings.Split(os.Args[1], ",")

func report(topic string, partition int, offset int64, value []byte) {
	fmt.Printf("record %s %d %d %x\n", topic, partition, offset, value)
}

func pauseAfter(err error) {
	fmt.Fprintln(os.Stderr, err)
	time.Sleep(retryPause)
}

func main() {
	for commands := bufio.NewScanner(os.Stdin); commands.Scan(); {
		var result []string
		var err error
		switch words := strings.Fields(commands.Text()); words[0] {
		case "read":
			err = read(words[1], words[2])
		case "write":
			err = write(words[1], words[2])
		case "groups":
			result, err = groups()
		}
		if err != nil {
			fmt.Printf("failed %q\n", err)
		} else {
			fmt.Println("done", strings.Join(result, " "))
		}
	}
}
