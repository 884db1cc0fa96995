package delivery

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// A transaction writes records to orders-0.
type transaction struct {
	id      string
	records int
	end     func(sarama.AsyncProducer) error // if nil, the transaction stays open
}

var (
	commitTxn = sarama.AsyncProducer.CommitTxn
	abortTxn  = sarama.AsyncProducer.AbortTxn
)

func writeTransactions(t *testing.T, cluster *embedded.Cluster, transactions ...transaction) {
	t.Helper()
	for _, txn := range transactions {
		producer := embeddedtest.Transact(t, cluster.Addrs(), cluster.Config("shop"), txn.id, "orders", txn.records)
		if txn.end == nil {
			continue
		}
		if err := txn.end(producer); err != nil {
			t.Fatal(err)
		}
	}
}

// readIsolated runs a reader with an isolation level until the test ends.
func readIsolated(
	t *testing.T, cluster *embedded.Cluster, level sarama.IsolationLevel, r consumer.Range,
) *apitest.Reading {
	t.Helper()
	cfg := apitest.ReaderConfig(cluster.Addrs(), r)
	cfg.Sarama = cluster.Config("test")
	cfg.StalledAfter = 4 * time.Second
	cfg.ReadUncommitted = level == sarama.ReadUncommitted
	return apitest.Read(t, cfg, nil)
}

// Each commit or abort writes a marker, which takes an offset but is not
// delivered.
func TestReaderReachesTheEndOfATransactionalLog(t *testing.T) {
	tests := map[string]struct {
		transactions       []transaction
		plainRecords       int // written after the transactions
		all, committed     []int64
		logEnd, lastStable int64
	}{
		"ends in a marker": {
			transactions: []transaction{{id: "a", records: 2, end: commitTxn}},
			all:          []int64{0, 1}, committed: []int64{0, 1}, logEnd: 3, lastStable: 3,
		},
		"ends in aborted records": {
			transactions: []transaction{{id: "a", records: 2, end: commitTxn}, {id: "b", records: 2, end: abortTxn}},
			all:          []int64{0, 1, 3, 4}, committed: []int64{0, 1}, logEnd: 6, lastStable: 6,
		},
		"has only aborted records": {
			transactions: []transaction{{id: "b", records: 3, end: abortTxn}},
			all:          []int64{0, 1, 2}, logEnd: 4, lastStable: 4,
		},
		"has an open transaction": {
			transactions: []transaction{{id: "a", records: 2, end: commitTxn}, {id: "b", records: 2}},
			plainRecords: 1,
			all:          []int64{0, 1, 3, 4, 5}, committed: []int64{0, 1}, logEnd: 6, lastStable: 3,
		},
	}

	for name, test := range tests {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1})
			writeTransactions(t, cluster, test.transactions...)
			if test.plainRecords > 0 {
				embeddedtest.Produce(t, cluster, "orders", 0, test.plainRecords)
			}

			for _, level := range []sarama.IsolationLevel{sarama.ReadUncommitted, sarama.ReadCommitted} {
				want, wantEnd := test.all, test.logEnd
				to := now
				if level == sarama.ReadCommitted {
					want, wantEnd = test.committed, test.lastStable
					to.To = consumer.ToLastStable
				}

				r := readIsolated(t, cluster, level, consumer.Range{Topic: "orders", To: to})
				r.Completes()

				if got := r.Of("orders-0"); !slices.Equal(got, want) {
					t.Errorf("isolation level %d: offsets = %v, want %v", level, got, want)
				}
				if p := r.Progress()[0]; p.Position != wantEnd || p.Last != wantEnd {
					t.Errorf("isolation level %d: Progress() = %+v, want Position and Last %d", level, p, wantEnd)
				}
			}
		})
	}
}

// A plain record, which is committed, follows the open transaction.
func TestReaderWaitsForAnOpenTransactionInItsRange(t *testing.T) {
	for name, bound := range map[string]func(before, after time.Time) consumer.Range{
		"to now": func(_, _ time.Time) consumer.Range { return consumer.Range{To: now} },
		"between times": func(before, after time.Time) consumer.Range {
			return consumer.Range{
				From: callbacks.Start{From: callbacks.FromTimestamp, Time: before},
				To:   consumer.End{To: consumer.ToTimestamp, Time: after},
			}
		},
	} {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1})
			producer := embeddedtest.Transact(t, cluster.Addrs(), cluster.Config("shop"), "a", "orders", 2)
			time.Sleep(time.Second)
			before := time.Now()
			embeddedtest.Send(t, cluster.Addrs(), cluster.Config("shop"),
				&sarama.ProducerMessage{Topic: "orders", Timestamp: before})
			time.Sleep(time.Second)
			wanted := bound(before, time.Now())
			wanted.Topic = "orders"

			r := readIsolated(t, cluster, sarama.ReadCommitted, wanted)
			r.Sees("the wait", isOpenTransaction)
			progress := r.Progress()[0]
			ready := r.Ready()
			if err := producer.AbortTxn(); err != nil {
				t.Fatal(err)
			}
			r.Completes()

			r.Wants("orders-0", 2, 3)
			if !errors.Is(progress.Err, consumer.ErrOpenTransaction) || progress.End != 0 || ready != nil {
				t.Errorf("Progress() = %+v, Ready() = %v, want ErrOpenTransaction, End 0 and nil", progress, ready)
			}
		})
	}
}

// With read-committed isolation, the latest offset is the first record of an
// open transaction.
func TestReaderLatestOffsetDependsOnTheIsolationLevel(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1})
		writeTransactions(t, cluster,
			transaction{id: "a", records: 2, end: commitTxn},
			transaction{id: "b", records: 2})

		for level, want := range map[sarama.IsolationLevel]int64{sarama.ReadUncommitted: 5, sarama.ReadCommitted: 3} {
			r := readIsolated(t, cluster, level, consumer.Range{Topic: "orders", From: latest})
			r.Awaits("the start offset is known", func() bool {
				progress := r.Progress()
				return len(progress) == 1 && progress[0].First >= 0
			})

			if got := r.Progress()[0].First; got != want {
				t.Errorf("isolation level %d: First = %d, want %d", level, got, want)
			}
		}
	})
}
