package brokerfaults_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/saramagroup"
	sim "github.com/assignkit/assignkit/internal/testkit/fakecluster"
	"github.com/assignkit/assignkit/strategy"
)

// shortestRetention is the lowest value of offsets.retention.minutes.
const shortestRetention = time.Minute

var brokerAssigned = consumer.Config{GroupProtocol: consumer.GroupProtocolConsumer}

func offsetsAt(p strategy.TopicPartition, n int64, metadata string) map[strategy.TopicPartition]callbacks.Offset {
	return map[strategy.TopicPartition]callbacks.Offset{p: {Offset: n, Metadata: metadata}}
}

// idle lets a group without members stand for 3 s, and checks an offset.
func (w *world) idle(p strategy.TopicPartition, want int64) {
	w.t.Helper()
	time.Sleep(3 * time.Second)
	w.ExpireOffsets(group, shortestRetention)
	w.expectCommitted(p, want)
}

func TestQuietOffsetsOutliveAStop(t *testing.T) {
	forEach(t, append(memberAPIs, viaTransact), func(t *testing.T, via api) {
		for name, mode := range map[string]consumer.CommitMode{
			"automatic": consumer.CommitAuto, "manual": consumer.CommitManual,
		} {
			t.Run(name, func(t *testing.T) {
				simulate(t, sim.Options{}, func(w *world) {
					s := setup{api: via, config: brokerAssigned}
					s.config.Commits = mode
					a := readThree(w, s)
					time.Sleep(3 * shortestRetention)
					a.stop()
					w.idle(at(0), 10)
					for range 10 { // short runs, in which the offsets are only inherited
						a = w.start(s)
						time.Sleep(8 * time.Second)
						a.stop()
						w.idle(at(0), 10)
					}
					w.expectNoRepeats()
				})
			})
		}
	})
}

func TestQuietOffsetsOfSaramaGroup(t *testing.T) {
	withOrders(t, 1, 10, func(w *world) {
		options := saramagroup.Options{GroupProtocol: consumer.GroupProtocolConsumer}
		p := new(saramaProgram).open(w, options, nil).loop()
		time.Sleep(3 * shortestRetention)
		w.must(p.Close())
		w.idle(at(0), 10)
	})
}

func TestRenewalKeepsTheWholeCommit(t *testing.T) {
	withOrders(t, 1, 10, func(w *world) {
		s := setup{config: brokerAssigned, noCommits: true}
		s.config.Commits = consumer.CommitManual
		a := w.startAndWait(s)
		w.must(a.consumer.Commit(w.t.Context(), offsetsAt(at(0), 7, "checkpoint")))
		want := w.Committed(group, at(0))
		time.Sleep(3 * shortestRetention)
		a.stop()
		w.idle(at(0), 7)
		got, metadata := w.Committed(group, at(0)), w.Metadata(group, at(0))
		if got != want || metadata != "checkpoint" {
			w.t.Errorf("the commit is %+v with %q, want %+v with its metadata", got, metadata, want)
		}
	})
}

func TestRenewalsAreRare(t *testing.T) {
	var requests atomic.Int32
	count := func(_ string, key kmsg.Key) {
		if key == kmsg.OffsetCommit || key == kmsg.OffsetFetch {
			requests.Add(1)
		}
	}
	simulate(t, sim.Options{OnRequest: count}, func(w *world) {
		w.CreateTopic(orders, 30)
		w.startAndWait(setup{config: brokerAssigned})
		for p := range 30 { // the partitions fall quiet at different times
			w.Produce(at(p), 1)
			time.Sleep(time.Second)
		}
		time.Sleep(time.Minute)
		requests.Store(0)
		time.Sleep(10 * time.Minute)
		if n := requests.Load(); n > 60 {
			w.t.Errorf("%d requests for offsets in ten idle minutes, want at most two in 20 s", n)
		}
	})
}

// Renewals take long to reach the coordinator, and the application commits
// meanwhile. A delay of 8 s makes the member give up on the connection.
func TestRenewalUndoesNoTransaction(t *testing.T) {
	for _, delay := range []time.Duration{3 * time.Second, 8 * time.Second} {
		for _, how := range []string{"transact", "TransactionOffsets", "unannounced"} {
			t.Run(fmt.Sprint(how, "/", delay), func(t *testing.T) {
				forEachProtocol(t, func(t *testing.T, protocol consumer.GroupProtocol) {
					testSlowRenewals(t, how, delay, protocol)
				})
			})
		}
	}
}

func testSlowRenewals(t *testing.T, how string, delay time.Duration, protocol consumer.GroupProtocol) {
	var renewals atomic.Int32
	o := sim.Options{OnCommit: func(c sim.Commit) {
		if c.After.Offset < c.Before.Offset {
			t.Errorf("offset %d replaced %d", c.After.Offset, c.Before.Offset)
		}
		if c.After.Offset == c.Before.Offset {
			renewals.Add(1)
		}
	}}
	simulate(t, o, func(w *world) {
		w.CreateTopic(orders, 1)
		var c *consumer.Consumer
		s := setup{config: consumer.Config{GroupProtocol: protocol, Commits: consumer.CommitManual}}
		s.wired = func(n *sim.Client) { n.Delay(kmsg.OffsetCommit, delay) }
		s.built = func(built *consumer.Consumer) { c = built }
		s.handler = func(ctx context.Context, m *consumer.Message) error {
			time.Sleep(time.Duration(m.Offset%3) * time.Second)
			if how == "TransactionOffsets" {
				_, _, err := c.TransactionOffsets(ctx, offsetsAt(m.At(), m.Offset+1, ""))
				w.must(err)
			}
			if how != "transact" {
				w.SetCommitted(group, m.At(), m.Offset+1, "") // stands for the application's transaction
			}
			return nil
		}
		if how == "transact" {
			s.api = viaTransact
		}
		w.start(s)
		for n := range 40 {
			w.Produce(at(0), 1)
			time.Sleep(time.Duration(15+n) * time.Second)
		}
		w.expectCommitted(at(0), 40)
		if renewals.Load() == 0 {
			w.t.Error("no offset was renewed")
		}
	})
}
