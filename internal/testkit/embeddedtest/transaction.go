package embeddedtest

import (
	"testing"

	"github.com/IBM/sarama"
)

// Transact writes records to partition 0 of a topic, in a transaction that it
// leaves open. The returned producer is closed when the test ends.
func Transact(t testing.TB, addrs []string, conf *sarama.Config, id, topic string, records int) sarama.AsyncProducer {
	t.Helper()
	own := *conf
	own.Producer.Partitioner, own.Producer.Return.Successes = sarama.NewManualPartitioner, true
	own.Producer.Transaction.ID, own.Producer.Idempotent = id, true
	own.Producer.RequiredAcks, own.Net.MaxOpenRequests = sarama.WaitForAll, 1
	producer, err := sarama.NewAsyncProducer(addrs, &own)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = producer.Close() })
	if err := producer.BeginTxn(); err != nil {
		t.Fatal(err)
	}
	for range records {
		producer.Input() <- &sarama.ProducerMessage{Topic: topic, Value: sarama.StringEncoder("v")}
		select {
		case <-producer.Successes():
		case err := <-producer.Errors():
			t.Fatal(err)
		}
	}
	return producer
}
