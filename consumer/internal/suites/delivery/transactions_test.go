package delivery

import (
	"errors"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/membertest"
)

func isOpenTransaction(e consumer.Event) bool {
	trouble, ok := e.(consumer.ReadTrouble)
	return ok && errors.Is(trouble.Err, consumer.ErrOpenTransaction)
}

func TestAMemberReadsCommittedRecords(t *testing.T) {
	for _, c := range []struct {
		name        string
		uncommitted bool
		want        []string
	}{
		{name: "default", want: []string{"orders-0@2"}},
		{name: "ReadUncommitted", uncommitted: true, want: []string{"orders-0@0", "orders-0@2"}},
	} {
		embeddedtest.RunVirtual(t, c.name, func(t *testing.T) {
			cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1})
			writeTransactions(t, cluster,
				transaction{id: "a", records: 1, end: abortTxn},
				transaction{id: "b", records: 1, end: commitTxn})
			cfg := config(cluster.Addrs(), "g", "orders")
			cfg.ReadUncommitted = c.uncommitted

			m := start(t, "a", cfg, nil)
			atEnd := func() bool { return len(m.Stats().Partitions) == 1 && m.Stats().Partitions[0].Committed == 4 }
			m.Polls("the commit of the log's end", atEnd)

			apitest.ExpectRecords(t, m, c.want...)
		})
	}
}

func TestAMemberReportsOnlyALongTransaction(t *testing.T) {
	for name, workers := range map[string]int{"in order": 0, "Workers": 2} {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1})
			cfg := config(cluster.Addrs(), "g", "orders")
			cfg.Workers = workers
			cfg.StalledAfter = 4 * time.Second
			log := apitest.LogTo(&cfg)
			m := start(t, "a", cfg, nil)

			// The transactions overlap, so that one is open at all times.
			open := embeddedtest.Transact(t, cluster.Addrs(), cluster.Config("shop"), "a", "orders", 1)
			for _, id := range []string{"b", "c", "d", "e"} {
				time.Sleep(2 * time.Second)
				next := embeddedtest.Transact(t, cluster.Addrs(), cluster.Config("shop"), id, "orders", 1)
				if err := open.CommitTxn(); err != nil {
					t.Fatal(err)
				}
				open = next
			}
			m.WaitRecords(4)
			early := membertest.EventsOf[consumer.ReadTrouble](m.Member)

			time.Sleep(3 * cfg.StalledAfter)
			waiting := m.Stats().Partitions[0].Err
			ready := m.Ready()
			if err := open.CommitTxn(); err != nil {
				t.Fatal(err)
			}
			m.Sees("the end of the wait", func(e consumer.Event) bool {
				return e == consumer.Event(consumer.ReadTrouble{Partition: at(0)})
			})

			if len(early) > 0 {
				t.Errorf("events during short transactions = %v, want none", early)
			}
			if !errors.Is(waiting, consumer.ErrOpenTransaction) || ready != nil {
				t.Errorf("Err = %v, Ready() = %v, want ErrOpenTransaction and nil", waiting, ready)
			}
			if err := m.Stats().Partitions[0].Err; err != nil {
				t.Errorf("Err = %v after the commit, want nil", err)
			}
			log.HasLines(t, "partition waits for an open transaction", 1)
		})
	}
}

func TestReadUncommittedMustNotContradictSarama(t *testing.T) {
	cfg := consumer.Config{Brokers: []string{"localhost:9092"}, Group: "g", Topics: []string{"orders"}}
	cfg.ReadUncommitted = true
	cfg.Sarama = sarama.NewConfig()
	cfg.Sarama.Consumer.IsolationLevel = sarama.ReadCommitted

	_, err := consumer.New(cfg)

	if !errorContains(err, "ReadUncommitted") || !errorContains(err, "IsolationLevel") {
		t.Errorf("New() = %v, want an error that names both settings", err)
	}
}
