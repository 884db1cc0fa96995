package responses

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/transact"
)

// startCopying copies all records to the topic "out", in transactions.
func (s *stage) startCopying() {
	s.must(s.cluster.CreateTopic("out", 1, nil))
	session, err := transact.New(transact.Config{Consumer: s.Watch(s.config), Prefix: "copy"})
	s.must(err)
	s.Consumer = session.Consumer()
	copyBatch := func(_ context.Context, b *consumer.Batch, out *transact.Output) error {
		for _, m := range b.Messages {
			s.noteHandled(m.At(), m.Offset, m.Value)
			err := out.Produce(&sarama.ProducerMessage{Topic: "out", Value: sarama.ByteEncoder(m.Value)})
			if err != nil {
				return err
			}
		}
		return nil
	}
	s.Go(func(ctx context.Context) error { return session.Run(ctx, copyBatch) })
	s.await(s.settled)
}

// keysByLink lists the requests of each connection.
func (s *stage) keysByLink() map[int][]kmsg.Key {
	keys := map[int][]kmsg.Key{}
	for _, r := range s.Sent(always) {
		keys[r.Link] = append(keys[r.Link], kmsg.Key(r.Key()))
	}
	return keys
}

func TestTransactChecksTheConnectionsThatItUses(t *testing.T) {
	virtually(t, func(t *testing.T) {
		s := newStage(t)
		s.startCopying()
		check := []kmsg.Key{kmsg.ApiVersions, kmsg.Metadata}
		unused := 0
		for link, keys := range s.keysByLink() {
			if !slices.Equal(keys[:2], check) {
				t.Errorf("connection %d began with the keys %v, want %v", link, keys[:2], check)
			}
			if len(keys) == len(check) {
				unused++
			}
		}
		if unused > 1 {
			t.Errorf("%d connections were only checked, want only the one for leaving the group", unused)
		}
	})
}

func TestRequestsOfASmallTransaction(t *testing.T) {
	virtually(t, func(t *testing.T) {
		s := newStage(t)
		s.startCopying()
		began := time.Now()
		for range 10 {
			s.produce()
		}
		s.await(s.settled)
		var got []string
		for _, r := range s.Sent(began) {
			if key := kmsg.Key(r.Key()); key != kmsg.Fetch && key != kmsg.Heartbeat {
				got = append(got, key.Name())
			}
		}
		want := []string{"AddPartitionsToTxn", "Produce", "AddOffsetsToTxn", "TxnOffsetCommit", "EndTxn"}
		if !slices.Equal(got, want) {
			t.Errorf("requests = %v, want %v", got, want)
		}
	})
}

func TestTransactReauthenticates(t *testing.T) {
	virtually(t, func(t *testing.T) {
		const lifetime = 10 * time.Second
		s := newExpiringStage(t, lifetime, true)
		s.startCopying()
		s.produceFor(time.Minute)
		s.await(s.settled)
		s.checkRecords(false)
		s.checkLogins(lifetime)
		s.checkNoWarnings()
	})
}
