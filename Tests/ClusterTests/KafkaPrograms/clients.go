// sarama and kafka-go as Debian has them. Arguments: a broker and a new topic. Prints what a group of each has read.
package main

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/Shopify/sarama"
	kafka "github.com/segmentio/kafka-go"
	"github.com/segmentio/kafka-go/gzip"
	"github.com/segmentio/kafka-go/lz4"
	"github.com/segmentio/kafka-go/snappy"
)

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[Value any](value Value, err error) Value {
	check(err)
	return value
}

type member struct{ done func() }

func (member) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (member) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (m member) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for message := range claim.Messages() {
		fmt.Println("sarama", string(message.Value))
		session.MarkMessage(message, "")
		if string(message.Value) == "zstd" {
			m.done()
		}
	}
	return nil
}

func main() {
	brokers, topic := os.Args[1:2], os.Args[2]
	config := sarama.NewConfig()
	config.Version = sarama.V2_1_0_0
	config.Producer.Return.Successes, config.Producer.Idempotent, config.Producer.RequiredAcks = true, true, sarama.WaitForAll
	config.Net.MaxOpenRequests, config.Consumer.Offsets.Initial = 1, sarama.OffsetOldest
	check(must(sarama.NewClusterAdmin(brokers, config)).CreateTopic(topic, &sarama.TopicDetail{NumPartitions: 1, ReplicationFactor: 3}, false))

	limited, done := context.WithTimeout(context.Background(), 30*time.Second)
	defer done()
	for _, codec := range []kafka.CompressionCodec{nil, gzip.NewCompressionCodec(), snappy.NewCompressionCodec(), lz4.NewCompressionCodec()} {
		writer := kafka.NewWriter(kafka.WriterConfig{Brokers: brokers, Topic: topic, CompressionCodec: codec, BatchSize: 1})
		check(writer.WriteMessages(limited, kafka.Message{Value: []byte("old")}))
	}
	for place, name := range []string{"gzip", "snappy", "lz4", "zstd"} {
		config.Producer.Compression = sarama.CompressionCodec(place + 1)
		producer := must(sarama.NewSyncProducer(brokers, config))
		_, _, err := producer.SendMessage(&sarama.ProducerMessage{Topic: topic, Value: sarama.StringEncoder(name)})
		check(err)
		check(producer.Close())
	}
	reader := kafka.NewReader(kafka.ReaderConfig{Brokers: brokers, Topic: topic, GroupID: topic + "-kafka-go", MaxWait: time.Second})
	for count := 0; count < 8; count++ {
		fmt.Println("kafka-go", string(must(reader.ReadMessage(limited)).Value))
	}
	check(reader.Close())
	group := must(sarama.NewConsumerGroup(brokers, topic+"-sarama", config))
	check(group.Consume(limited, []string{topic}, member{done}))
	check(group.Close())
}
