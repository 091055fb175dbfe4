package main

import (
	"fmt"
	"time"

	"github.com/nats-io/nats.go"
)

// streamCount streams of JetStream stand beside as many topics: t0, t1 and so on.
const streamCount = 1000

// makeStreams makes those that are missing. They have leaders of their own, so any node is as good as another.
func makeStreams(addresses []string) (string, error) {
	conn, err := connectNATS(addresses[0])
	if err != nil {
		return "", err
	}
	defer conn.Close()
	api, err := conn.JetStream(nats.MaxWait(30 * time.Second))
	if err != nil {
		return "", err
	}
	present := map[string]bool{}
	for name := range api.StreamNames() {
		present[name] = true
	}
	for number := 0; number < streamCount; number++ {
		if name := fmt.Sprintf("t%d", number); !present[name] {
			if _, err := api.AddStream(&nats.StreamConfig{Name: name, Storage: nats.FileStorage, Replicas: len(addresses)}); err != nil {
				return "", fmt.Errorf("stream %s: %w", name, err)
			}
		}
	}
	return addresses[0], nil
}

// streamsSession publishes to one stream after the other, and waits for each acknowledgement.
type streamsSession struct{ jetStreamSession }

func openStreams(address string) (session, error) {
	conn, err := connectNATS(address)
	return streamsSession{jetStreamSession{conn}}, err
}

func (s streamsSession) run(caller int, turn *turn) (int, error) {
	value, calls := make([]byte, turn.bytes), 0
	for ; turn.take(1); calls++ {
		answer, err := s.conn.Request(fmt.Sprintf("t%d", (caller*397+calls)%streamCount), value, 10*time.Second)
		if err != nil {
			return calls, err
		}
		if !isAcknowledgement(answer.Data) {
			return calls, fmt.Errorf("JetStream answered %q", answer.Data)
		}
	}
	return calls, nil
}
