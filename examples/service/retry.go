package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
)

const ordersTopic, retryTopic, deadTopic = "orders", "orders-retry", "orders-dead"

// A service bills orders, and moves those that fail to the next topic.
type service struct {
	consumer *consumer.Consumer
	producer sarama.SyncProducer
	delay    time.Duration // in the retry topic
	out      *log.Logger
}

func (s *service) handle(_ context.Context, m *consumer.Message) error {
	if wait := time.Until(m.Timestamp().Add(s.delay)); m.Topic == retryTopic && wait > 0 {
		// Sleeping here would hold up a revocation. Read the record again later.
		at := m.At()
		err := errors.Join(
			s.consumer.Pause(at),
			s.consumer.Seek(at, callbacks.Start{From: callbacks.FromOffset, Offset: m.Offset}),
		)
		time.AfterFunc(wait, func() { _ = s.consumer.Resume(at) }) // fails if the partition has moved
		return err
	}
	return s.bill(m)
}

// bill stands in for your work. A "flaky" order succeeds from the retry topic,
// and a "broken" one never does.
func (s *service) bill(m *consumer.Message) error {
	if order := string(m.Value); order == "broken" || order == "flaky" && m.Topic == ordersTopic {
		return errors.New("payment declined")
	}
	s.out.Printf("billed %s from %s", m.Value, m.Topic)
	return nil
}

// forward copies a failed record to the next topic. It keeps trying through a
// broker outage, because an error would end Run.
func (s *service) forward(ctx context.Context, m *consumer.Message, cause error) error {
	topic := retryTopic
	if m.Topic == retryTopic {
		topic = deadTopic
	}
	for {
		_, _, err := s.producer.SendMessage(copyTo(topic, m, cause))
		if err == nil {
			s.out.Printf("moved %s to %s", m.Value, topic)
			return nil
		}
		log.Printf("writing to %s failed; retrying: %v", topic, err)
		select {
		case <-time.After(time.Second):
		case <-ctx.Done():
			return err
		}
	}
}

// copyTo adds a header that says where and why the record failed. The copy gets
// the current time, from which its delay counts.
func copyTo(topic string, m *consumer.Message, cause error) *sarama.ProducerMessage {
	out := &sarama.ProducerMessage{Topic: topic, Value: sarama.ByteEncoder(m.Value)}
	if m.Key != nil {
		out.Key = sarama.ByteEncoder(m.Key)
	}
	for _, h := range m.Headers() {
		out.Headers = append(out.Headers, *h)
	}
	failure := fmt.Appendf(nil, "%s-%d@%d: %v", m.Topic, m.Partition, m.Offset, cause)
	out.Headers = append(out.Headers, sarama.RecordHeader{Key: []byte("failure"), Value: failure})
	return out
}
