// Drives segmentio's kafka-go, together with commands.go.
package main

import (
	"context"
	"errors"

	kafka "github.com/segmentio/kafka-go"
)

var writer *kafka.Writer

func read(topic, group string) error {
	// MinBytes has the default of later releases. With that of this one, each fetch waits 10 s for a megabyte.
	reader := kafka.NewReader(kafka.ReaderConfig{Brokers: brokers, Topic: topic, GroupID: group, MinBytes: 1, MaxBytes: 1e6})
	go func() {
		for {
			// ReadMessage would drop a record whose commit fails.
			message, err := reader.FetchMessage(context.Background())
			if err == nil {
				report(topic, message.Partition, message.Offset, message.Value)
				err = reader.CommitMessages(context.Background(), message)
			}
			if err != nil {
				pauseAfter(err)
			}
		}
	}()
	return nil
}

func write(topic, value string) error {
	if writer == nil {
		writer = kafka.NewWriter(kafka.WriterConfig{Brokers: brokers, Topic: topic})
	}
	return writer.WriteMessages(context.Background(), kafka.Message{Value: []byte(value)})
}

func groups() ([]string, error) { return nil, errors.New("this release cannot list groups") }
