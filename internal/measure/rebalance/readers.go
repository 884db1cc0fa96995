package main

import (
	"context"
	"log/slog"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/saramagroup"
	"github.com/assignkit/assignkit/consumer/transact"
)

// The names of the readers.
const (
	recordReader     = "assignkit records"
	batchReader      = "assignkit batches"
	loadReader       = "assignkit measuring load"
	valueReader      = "assignkit values"
	reuseReader      = "assignkit reusing"
	reuseBatchReader = "assignkit reusing batches"
	workersReader    = "assignkit workers"
	fetchMinReader   = "assignkit Fetch.Min"
	unlimitedReader  = "assignkit without a limit"
	pollReader       = "assignkit poll"
	transactReader   = "assignkit transact"
	dropInReader     = "assignkit saramagroup"

	saramaReader   = "sarama ConsumerGroup"
	dropInBaseline = "sarama with defaults"

	franzReader          = "franz-go group"
	franzValueReader     = "franz-go values"
	franzPoolsReader     = "franz-go with pools"
	franzPartitionReader = "franz-go per partition"
	franzPoolReader      = "franz-go pool"
	franzPlainPoolReader = "franz-go plain pool"
	franzPollReader      = "franz-go poll"
	franzTransactReader  = "franz-go transact"
)

// A reader reads all partitions of a topic until ctx or the process ends. It
// calls tally.add for each record, in a backlog never concurrently for one
// partition, unless the load is keyed.
type reader func(ctx context.Context, l load, t *tally) error

var readers = map[string]reader{
	recordReader:     readAssignkitRecords,
	batchReader:      readAssignkitBatches,
	loadReader:       readAssignkitRecords,
	valueReader:      readAssignkitRecords,
	reuseReader:      readAssignkitRecords,
	reuseBatchReader: readAssignkitBatches,
	workersReader:    readAssignkitRecords,
	fetchMinReader:   readAssignkitRecords,
	unlimitedReader:  readAssignkitRecords,
	pollReader:       readAssignkitPolls,
	transactReader:   readTransact,
	dropInReader:     readSarama(saramagroup.NewConsumerGroup, sarama.NewConfig),

	saramaReader:   readSarama(sarama.NewConsumerGroup, saramaConfig),
	dropInBaseline: readSarama(sarama.NewConsumerGroup, sarama.NewConfig),

	franzReader:          readFranz,
	franzValueReader:     readFranz,
	franzPoolsReader:     readFranzPools,
	franzPartitionReader: readFranzPartitions,
	franzPoolReader:      readFranzPool,
	franzPlainPoolReader: readFranzPlainPool,
	franzPollReader:      readFranzPolls,
	franzTransactReader:  readFranzTransact,
}

func reusesMessages(reader string) bool { return reader == reuseReader || reader == reuseBatchReader }

func readsValues(reader string) bool {
	return reader == valueReader || reader == franzValueReader || reader == franzPoolsReader || reusesMessages(reader)
}

const (
	readerWorkers = 32 // of Workers and of franz-go's pools
	largeFetchMin = 64 << 10
	pollSize      = 500
)

func readAssignkitRecords(ctx context.Context, l load, t *tally) error {
	c, err := newAssignkitReader(l)
	if err != nil {
		return err
	}
	return c.Run(ctx, func(_ context.Context, m *consumer.Message) error {
		t.add(m.Partition, m.Value)
		return nil
	})
}

func readAssignkitBatches(ctx context.Context, l load, t *tally) error {
	c, err := newAssignkitReader(l)
	if err != nil {
		return err
	}
	return c.RunBatches(ctx, func(_ context.Context, b *consumer.Batch) error {
		for i := range b.Messages {
			t.add(b.Partition, b.Messages[i].Value)
		}
		return nil
	})
}

func newAssignkitReader(l load) (*consumer.Consumer, error) {
	conf := consumer.Config{
		Brokers: l.Brokers, Group: l.Group, Topics: []string{l.Topic}, Logger: slog.New(slog.DiscardHandler),
		MeasureLoad: l.Reader == loadReader, ReuseMessages: reusesMessages(l.Reader),
	}
	if l.Rate > 0 {
		conf.Start.From = callbacks.FromLatest
		conf.Sarama = sarama.NewConfig()
		conf.Sarama.ClientID = ours
	}
	switch l.Reader {
	case workersReader:
		conf.Workers = readerWorkers
	case fetchMinReader:
		conf.Sarama.Consumer.Fetch.Min = largeFetchMin
	}
	return consumer.New(conf)
}

// pausePolling makes a poll loop slower than the network without using CPU
// time, as work does in a real backlog. Otherwise a race with the fetches would
// decide how many partitions have records at a poll.
func pausePolling(polls int) {
	if polls%100 == 0 {
		time.Sleep(50 * time.Millisecond)
	}
}

func readAssignkitPolls(ctx context.Context, l load, t *tally) error {
	c, err := newAssignkitReader(l)
	if err != nil {
		return err
	}
	for polls := 1; ; polls++ {
		pausePolling(polls)
		batches, err := c.Poll(ctx, pollSize)
		if err != nil {
			return err
		}
		for _, b := range batches {
			for i := range b.Messages {
				t.add(b.Partition, b.Messages[i].Value)
			}
		}
	}
}

// readTransact copies each record to another topic.
func readTransact(ctx context.Context, l load, t *tally) error {
	s, err := transact.New(transact.Config{Prefix: l.Group, Consumer: consumer.Config{
		Brokers: l.Brokers, Group: l.Group, Topics: []string{l.Topic}, Logger: slog.New(slog.DiscardHandler),
	}})
	if err != nil {
		return err
	}

	topic := l.copies().Topic
	if l.Keyed {
		t.keys.commits.Add(1)
		go func() {
			<-t.keys.done
			s.Stop()
		}()
	}
	err = s.Run(ctx, func(_ context.Context, b *consumer.Batch, out *transact.Output) error {
		for i := range b.Messages {
			m := &b.Messages[i]
			t.add(b.Partition, m.Value)
			record := &sarama.ProducerMessage{Topic: topic, Value: sarama.ByteEncoder(m.Value)}
			if l.Keyed {
				record.Key = sarama.ByteEncoder(m.Key)
			}
			if err := out.Produce(record); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil || !l.Keyed {
		return err
	}

	t.keys.commits.Done()
	<-ctx.Done()
	return ctx.Err()
}

// A tallyHandler counts the records of Sarama's ConsumerGroup.
type tallyHandler struct{ t *tally }

func (tallyHandler) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (tallyHandler) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (h tallyHandler) ConsumeClaim(s sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for m := range claim.Messages() {
		h.t.add(m.Partition, m.Value)
		s.MarkMessage(m, "")
	}
	return nil
}

type groupConstructor func(addrs []string, group string, config *sarama.Config) (sarama.ConsumerGroup, error)

// readSarama returns a reader that is written for Sarama's ConsumerGroup.
func readSarama(newGroup groupConstructor, newConfig func() *sarama.Config) reader {
	return func(ctx context.Context, l load, t *tally) error {
		conf := newConfig()
		conf.Consumer.Offsets.Initial = sarama.OffsetOldest
		if l.Rate > 0 {
			conf.Consumer.Offsets.Initial = sarama.OffsetNewest
		}
		group, err := newGroup(l.Brokers, l.Group, conf)
		for ctx.Err() == nil && err == nil {
			err = group.Consume(ctx, []string{l.Topic}, tallyHandler{t})
		}
		return err
	}
}
