package table_test

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/table"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// writeTo is like write, but chooses the partition and the timestamp.
func (s *shop) writeTo(partition int32, at time.Time, texts ...string) {
	s.t.Helper()
	var messages []*sarama.ProducerMessage
	for _, text := range texts {
		key, value, ok := strings.Cut(text, "=")
		m := &sarama.ProducerMessage{
			Topic: "prices", Partition: partition, Key: sarama.StringEncoder(key), Timestamp: at,
		}
		if ok {
			m.Value = sarama.StringEncoder(value)
		}
		messages = append(messages, m)
	}
	embeddedtest.Send(s.t, s.cluster.Addrs(), s.cluster.Config("writer"), messages...)
}

// slowValue returns a decoder that takes d for one value, and so delays that
// record's partition.
func slowValue(value string, d time.Duration) func([]byte) (int, error) {
	return func(b []byte) (int, error) {
		if string(b) == value {
			time.Sleep(d)
		}
		return strconv.Atoi(string(b))
	}
}

func TestAKeyThatHasChangedPartitionHasItsNewerRecord(t *testing.T) {
	for _, slow := range []string{"1", "2"} {
		embeddedtest.RunVirtual(t, "value "+slow+" is read last", func(t *testing.T) {
			s := open(t, 2)
			s.writeTo(0, time.Now().Add(-time.Hour), "changed=1", "deleted=1", "restored", "stayed=1")
			s.writeTo(1, time.Now(), "changed=2", "deleted", "restored=2")
			cfg := s.config()
			cfg.Value = slowValue(slow, time.Second)

			prices, _ := run(t, cfg)
			wait(t, prices)

			wants(t, prices, map[string]int{"changed": 2, "restored": 2, "stayed": 1})
		})
	}
}

func TestATombstoneOutlastsAPartitionThatLags(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		s := open(t, 2)
		cfg := s.config()
		cfg.TopicInterval = time.Minute
		cfg.Value = slowValue("1", 4*time.Minute)
		prices, _ := run(t, cfg)
		wait(t, prices)

		s.writeTo(0, time.Now().Add(-time.Second), "apple=1")
		s.writeTo(1, time.Now(), "apple")
		time.Sleep(5 * time.Minute)

		if next := prices.Snapshot().Next; next[0] != 1 || next[1] != 1 {
			t.Errorf("Next = %v, want both records read", next)
		}
		wants(t, prices, map[string]int{})
	})
}

func TestAnIdleTableForgetsItsTombstones(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		s := open(t, 2)
		s.write("apple", "pear", "plum=1")
		cfg := s.config()
		cfg.TopicInterval = time.Minute
		prices, _ := run(t, cfg)
		wait(t, prices)
		loaded := prices.Tombstones()

		time.Sleep(2*time.Minute + time.Second)

		if got := prices.Tombstones(); loaded != 2 || got != 0 {
			t.Errorf("the table had %d tombstones, and has %d, want 2 and 0", loaded, got)
		}
	})
}

func TestRecordsOfOneTimeInTwoPartitions(t *testing.T) {
	for _, c := range []struct {
		name          string
		first, second string
		later         string // written to the first partition
		want          map[string]int
	}{
		{name: "values differ", first: "apple=1", second: "apple=2"},
		{name: "value and tombstone", first: "apple=1", second: "apple"},
		{name: "values are equal", first: "apple=1", second: "apple=1", want: map[string]int{"apple": 1}},
		{name: "tombstones", first: "apple", second: "apple", want: map[string]int{}},
		{name: "settled", first: "apple=1", second: "apple=2", later: "apple=3", want: map[string]int{"apple": 3}},
	} {
		for _, loaded := range []bool{false, true} {
			if loaded && c.later != "" {
				continue // a ready table does not wait for a later record
			}
			embeddedtest.RunVirtual(t, fmt.Sprint(c.name, ", loaded ", loaded), func(t *testing.T) {
				s := open(t, 2)
				write := func() {
					at := time.Now()
					s.writeTo(0, at, c.first)
					s.writeTo(1, at, c.second)
					if c.later != "" {
						s.writeTo(0, at.Add(time.Millisecond), c.later)
					}
				}

				if !loaded {
					write()
				}
				prices, ended := run(t, s.config())
				waited := prices.Wait(t.Context())
				if loaded {
					write()
				}
				time.Sleep(time.Second)
				closed := prices.Close()

				ambiguous := c.want == nil
				for call, err := range map[string]error{"Run()": <-ended, "Close()": closed} {
					if errors.Is(err, table.ErrAmbiguous) != ambiguous {
						t.Errorf("%s = %v, want ErrAmbiguous: %t", call, err, ambiguous)
					}
				}
				if want := ambiguous && !loaded; errors.Is(waited, table.ErrAmbiguous) != want {
					t.Errorf("Wait() = %v, want ErrAmbiguous: %t", waited, want)
				}
				if !ambiguous {
					wants(t, prices, c.want)
				}
			})
		}
	}
}

// The new topic is restored from a backup, so its timestamps are the older ones.
func TestADeletedTopicsRecordHidesNoneOfTheNewTopic(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		s := open(t, 2)
		cfg := s.config()
		cfg.Value = slowValue("7", 10*time.Second)
		s.writeTo(1, time.Now(), "apple=1", "pear")
		prices, _ := run(t, cfg)
		wait(t, prices)
		s.writeTo(1, time.Now(), "plum=7")
		time.Sleep(time.Second)

		if err := s.admin.DeleteTopic("prices"); err != nil {
			t.Fatal(err)
		}
		if err := s.cluster.Create(t.Context(), embedded.Topic{Name: "prices", Partitions: 2}); err != nil {
			t.Fatal(err)
		}
		s.writeTo(0, time.Now().Add(-time.Hour), "apple=2", "pear=2", "plum=2")
		time.Sleep(20 * time.Second)

		wait(t, prices)
		wants(t, prices, map[string]int{"apple": 2, "pear": 2, "plum": 2})
	})
}

func TestATableHasOnlyCommittedValuesAndWaitsForThem(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		s := open(t, 1)
		s.write("apple=1")
		producer := embeddedtest.Transact(t, s.cluster.Addrs(), s.cluster.Config("shop"), "a", "prices", 0)
		producer.Input() <- &sarama.ProducerMessage{
			Topic: "prices", Key: sarama.StringEncoder("apple"), Value: sarama.StringEncoder("2"),
		}
		<-producer.Successes()
		s.write("pear=3")
		uncommitted := s.config()
		uncommitted.ReadUncommitted = true

		prices, _ := run(t, s.config())
		all, _ := run(t, uncommitted)
		time.Sleep(35 * time.Second)
		waiting := prices.Ready()
		if err := producer.AbortTxn(); err != nil {
			t.Fatal(err)
		}
		wait(t, prices)

		if !errors.Is(waiting, table.ErrNotReady) || !errors.Is(waiting, consumer.ErrOpenTransaction) {
			t.Errorf("Ready() = %v during the transaction, want ErrNotReady and ErrOpenTransaction", waiting)
		}
		wants(t, prices, map[string]int{"apple": 1, "pear": 3})
		wants(t, all, map[string]int{"apple": 2, "pear": 3})
	})
}
