package transact_test

import (
	"context"
	"fmt"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/transact"
)

// Each order becomes exactly one invoice.
func Example() {
	cluster := exampleCluster("apple", "pear", "plum")
	defer cluster.Close()

	s, err := transact.New(transact.Config{
		Consumer: consumer.Config{Brokers: cluster.ListenAddrs(), Group: "billing", Topics: []string{"orders"}},
		Prefix:   "billing",
	})
	if err != nil {
		panic(err)
	}
	err = s.Run(context.Background(), func(_ context.Context, b *consumer.Batch, out *transact.Output) error {
		for _, m := range b.Messages {
			invoice := sarama.StringEncoder("invoice for " + string(m.Value))
			if err := out.Produce(&sarama.ProducerMessage{Topic: "invoices", Value: invoice}); err != nil {
				return err
			}
			if m.Offset == 2 {
				s.Stop() // Run commits the last transaction before it returns
			}
		}
		return nil
	})
	if err != nil {
		panic(err)
	}

	// Readers of the results have to skip aborted transactions.
	committed := sarama.NewConfig()
	committed.Consumer.IsolationLevel = sarama.ReadCommitted
	r, err := consumer.NewReader(consumer.ReaderConfig{
		Brokers: cluster.ListenAddrs(), Sarama: committed,
		Ranges: []consumer.Range{{Topic: "invoices", To: consumer.End{To: consumer.ToNow}}},
	})
	if err != nil {
		panic(err)
	}
	err = r.Run(context.Background(), func(_ context.Context, m *consumer.Message) error {
		fmt.Println(string(m.Value))
		return nil
	})
	if err != nil {
		panic(err)
	}
	// Output:
	// invoice for apple
	// invoice for pear
	// invoice for plum
}

// exampleCluster starts an in-process Kafka cluster, and writes the records to
// the topic "orders".
func exampleCluster(records ...string) *kfake.Cluster {
	cluster := kfake.MustCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "orders", "invoices"))
	producer, err := sarama.NewSyncProducer(cluster.ListenAddrs(), nil)
	if err != nil {
		panic(err)
	}
	defer producer.Close()
	for _, record := range records {
		if _, _, err := producer.SendMessage(&sarama.ProducerMessage{Topic: "orders", Value: sarama.StringEncoder(record)}); err != nil {
			panic(err)
		}
	}
	return cluster
}
