// Drives Sarama, together with commands.go.
package main

import (
	"context"
	"time"

	"github.com/Shopify/sarama"
)

var producer sarama.SyncProducer

func settings() *sarama.Config {
	config := sarama.NewConfig()
	// The default of this release is too old for groups.
	config.Version = sarama.V2_1_0_0
	// Without this it sends OffsetCommit 1, which Kafka 4 does not serve.
	config.Consumer.Offsets.Retention = time.Hour
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	config.Producer.Return.Successes = true
	return config
}

type member struct{}

func (member) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (member) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (member) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for message := range claim.Messages() {
		report(message.Topic, int(message.Partition), message.Offset, message.Value)
		session.MarkMessage(message, "")
	}
	return nil
}

func read(topic, group string) error {
	consumer, err := sarama.NewConsumerGroup(brokers, group, settings())
	if err != nil {
		return err
	}
	go func() {
		for {
			if err := consumer.Consume(context.Background(), []string{topic}, member{}); err != nil {
				pauseAfter(err)
			}
		}
	}()
	return nil
}

func write(topic, value string) (err error) {
	if producer == nil {
		if producer, err = sarama.NewSyncProducer(brokers, settings()); err != nil {
			return err
		}
	}
	_, _, err = producer.SendMessage(&sarama.ProducerMessage{Topic: topic, Value: sarama.StringEncoder(value)})
	return err
}

func groups() (names []string, err error) {
	admin, err := sarama.NewClusterAdmin(brokers, settings())
	if err != nil {
		return nil, err
	}
	defer admin.Close()
	found, err := admin.ListConsumerGroups()
	for name := range found {
		names = append(names, name)
	}
	return names, err
}
