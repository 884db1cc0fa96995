package brokerfaults_test

import (
	"context"
	"maps"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/metadata"
	"github.com/assignkit/assignkit/consumer/saramagroup"
	sim "github.com/assignkit/assignkit/internal/testkit/fakecluster"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategy"
)

// shortestRetention is the lowest value of offsets.retention.minutes.
const shortestRetention = time.Minute

var brokerAssigned = consumer.Config{GroupProtocol: consumer.GroupProtocolConsumer}

func offsetsAt(p strategy.TopicPartition, n int64, text string) map[strategy.TopicPartition]callbacks.Offset {
	return map[strategy.TopicPartition]callbacks.Offset{p: {Offset: n, Metadata: text}}
}

// idle lets a group without members stand for 3 s, and checks an offset.
func (w *world) idle(p strategy.TopicPartition, want int64) {
	w.t.Helper()
	time.Sleep(3 * time.Second)
	w.ExpireOffsets(group, shortestRetention)
	w.expectCommitted(p, want)
}

func TestQuietOffsetsOutliveAStop(t *testing.T) {
	tune.Slow(t)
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

// Renewals stop while a fetch finds no topic, but only for that long.
func TestQuietOffsetsOutliveABrokerWithoutTopics(t *testing.T) {
	simulate(t, sim.Options{Brokers: 1}, func(w *world) {
		w.CreateTopic(orders, 1)
		w.Produce(at(0), 10)
		a := w.startAndWait(setup{config: brokerAssigned})
		w.ForgetTopics(0)
		time.Sleep(2 * time.Second)
		w.Refresh(0)
		time.Sleep(3 * shortestRetention)
		a.stop()
		w.idle(at(0), 10)
		a.expectNoLoss()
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

// A claim seeks to the stored start, which must not pass for the program's seek.
func TestStoredStartOfSaramaGroup(t *testing.T) {
	withOrders(t, 2, 10, func(w *world) {
		options := saramagroup.Options{GroupProtocol: consumer.GroupProtocolConsumer}
		newest := func(c *sarama.Config) { c.Consumer.Offsets.Initial = sarama.OffsetNewest }
		p := new(saramaProgram).open(w, options, newest).loop()
		time.Sleep(10 * time.Second)
		w.Produce(at(0), 1)
		time.Sleep(5 * shortestRetention)
		w.must(p.Close())
		w.idle(at(0), 11)
		w.idle(at(1), 10)
	})
}

// The owner is slow to store the start of an added partition. Another member
// stores it too, and that commit arrives after the owner's progress.
func TestLateOverdueStartIsRepaired(t *testing.T) {
	forEach(t, []api{viaRun, viaTransact}, func(t *testing.T, via api) {
		forEachProtocol(t, func(t *testing.T, p consumer.GroupProtocol) {
			var fallen atomic.Bool
			o := sim.Options{OnCommit: func(c sim.Commit) {
				if c.After.Offset < c.Before.Offset {
					fallen.Store(true)
				}
			}}
			simulate(t, o, func(w *world) {
				w.CreateTopic(orders, 2)
				s := setup{api: via, config: consumer.Config{GroupProtocol: p, Start: latest}}
				owner, other := w.start(s), w.start(s)
				time.Sleep(55 * time.Second)
				failOffsetFetch(0, 27*time.Second)(owner.network)
				ids := growAndWrite(w)
				time.Sleep(12 * time.Second)
				other.network.Delay(kmsg.OffsetCommit, 28*time.Second)
				time.Sleep(15 * time.Second)
				other.network.Delay(kmsg.OffsetCommit, 0)
				w.expectHandled(20*time.Second, ids)
				time.Sleep(2 * time.Minute)
				for n := 2; n < 6; n++ {
					w.expectCommitted(at(n), 10)
				}
				// A large group refreshes at other times, so the delay may miss the start.
				if !fallen.Load() && metadata.Many > 0 {
					t.Error("no offset has fallen, want the late start to lower one")
				}
			})
		})
	})
}

// Burrow takes ten equal commits with lag for a stall.
func TestStoredStartCostsFewCommits(t *testing.T) {
	forEachProtocol(t, func(t *testing.T, protocol consumer.GroupProtocol) {
		var repeats [6]atomic.Int32
		o := sim.Options{OnCommit: func(c sim.Commit) {
			if c.After.Offset == c.Before.Offset {
				repeats[c.Partition.Partition].Add(1)
			}
		}}
		simulate(t, o, func(w *world) {
			w.CreateTopic(orders, 2)
			s := setup{api: viaBatch, config: consumer.Config{GroupProtocol: protocol, Start: latest}}
			s.config.Batch = consumer.BatchLimits{MaxRecords: 1000, MaxWait: 90 * time.Second}
			w.start(s)
			time.Sleep(5 * time.Minute)
			repeats[0].Store(0)
			growAndWrite(w)
			time.Sleep(5 * time.Minute)
			if old, added := repeats[0].Load(), repeats[5].Load(); old > 0 || added > 2 {
				t.Errorf("%d equal commits of an old partition and %d of an added one, want 0 and at most 2",
					old, added)
			}
		})
	})
}

// The handler only queues its records. The application commits the first through
// the member, and the others in a transaction that the member cannot see.
func TestRenewalLeavesAPassedOffset(t *testing.T) {
	forEach(t, []api{viaRun, viaBatch, viaPoll}, func(t *testing.T, via api) {
		forEachProtocol(t, func(t *testing.T, protocol consumer.GroupProtocol) {
			withOrders(t, 1, 20, func(w *world) {
				s := setup{api: via, noCommits: true}
				s.config = consumer.Config{GroupProtocol: protocol, Commits: consumer.CommitManual}
				a := w.startAndWait(s)
				w.must(a.consumer.Commit(w.t.Context(), offsetsAt(at(0), 1, "")))
				w.SetCommitted(group, at(0), 20, "")
				a.stop()
				w.expectCommitted(at(0), 20)
			})
		})
	})
}

// The commits of Workers have a request of their own. A renewal beside it could
// arrive later.
func TestLastCommitNeedsNoRenewal(t *testing.T) {
	o := sim.Options{OnCommit: func(c sim.Commit) {
		if c.After.Offset != 10 {
			t.Errorf("offset %d is committed, want only 10", c.After.Offset)
		}
	}}
	simulate(t, o, func(w *world) {
		w.CreateTopic(orders, 1)
		w.Produce(at(0), 10)
		w.SetCommitted(group, at(0), 5, "")
		w.startAndWait(setup{config: consumer.Config{Workers: 4, CommitInterval: time.Hour}}).stop()
		w.expectCommitted(at(0), 10)
	})
}

// The abort of a transaction that only renews can fail without a loss.
func TestRunOutlastsAnUnabortedRenewal(t *testing.T) {
	withOrders(t, 1, 10, func(w *world) {
		a := w.startAndWait(setup{api: viaTransact})
		w.expectCommitted(at(0), 10)
		w.Ignore(kmsg.EndTxn, kmsg.InitProducerID)
		a.Finish(a.stop)
	})
}

func TestRenewalKeepsTheWholeCommit(t *testing.T) {
	withOrders(t, 1, 10, func(w *world) {
		s := setup{config: brokerAssigned, noCommits: true}
		s.config.Commits = consumer.CommitManual
		a := w.startAndWait(s)
		w.must(a.consumer.Commit(w.t.Context(), offsetsAt(at(0), 10, "checkpoint")))
		want := w.Committed(group, at(0))
		time.Sleep(3 * shortestRetention)
		a.stop()
		w.idle(at(0), 10)
		got, text := w.Committed(group, at(0)), w.Metadata(group, at(0))
		if got != want || text != "checkpoint" {
			w.t.Errorf("the commit is %+v with %q, want %+v with its metadata", got, text, want)
		}
	})
}

// A partition without records has only its stored start.
func TestStoredStartOutlivesAStop(t *testing.T) {
	forEach(t, append(memberAPIs, viaTransact), func(t *testing.T, via api) {
		withOrders(t, 2, 10, func(w *world) {
			s := setup{api: via, config: brokerAssigned}
			s.config.Commits, s.config.Start = consumer.CommitManual, latest
			for n := range 2 { // the second member inherits the start
				a := w.startAndWait(s)
				w.Produce(at(0), 1)
				time.Sleep(2 * shortestRetention)
				a.stop()
				w.idle(at(0), int64(11+n))
				w.idle(at(1), 10)
			}
			if got, want := w.Metadata(group, at(1)), "assignkit:first-added=2"; got != want {
				w.t.Errorf("the start's metadata = %q, want %q", got, want)
			}
		})
	})
}

// quietSetup returns settings under which hours pass quickly.
func quietSetup(via api, protocol consumer.GroupProtocol) setup {
	return setup{api: via, maxWait: 20 * time.Second, config: consumer.Config{
		GroupProtocol: protocol, TopicInterval: time.Hour, StalledAfter: time.Minute,
	}}
}

func TestRenewalIsOneCommitAnHour(t *testing.T) {
	tune.Slow(t)
	for via, want := range map[api]kmsg.Key{
		viaRun: kmsg.OffsetCommit, viaSarama: kmsg.OffsetCommit, viaTransact: kmsg.TxnOffsetCommit,
	} {
		t.Run(string(via), func(t *testing.T) {
			var mu sync.Mutex
			requests := map[kmsg.Key]int{}
			count := func(_ string, key kmsg.Key) {
				mu.Lock()
				defer mu.Unlock()
				if key == kmsg.OffsetCommit || key == kmsg.TxnOffsetCommit || key == kmsg.OffsetFetch {
					requests[key]++
				}
			}
			simulate(t, sim.Options{OnRequest: count}, func(w *world) {
				w.CreateTopic(orders, 3)
				a := w.startAndWait(quietSetup(via, consumer.GroupProtocolConsumer))
				for p := range 3 { // the partitions fall quiet at different times
					w.Produce(at(p), 1)
					time.Sleep(time.Minute)
				}
				mu.Lock()
				clear(requests)
				mu.Unlock()
				time.Sleep(2 * time.Hour)
				a.crash()
				time.Sleep(time.Minute)
				w.ExpireOffsets(group, time.Hour)
				for p := range 3 {
					w.expectCommitted(at(p), 1)
				}
				mu.Lock()
				defer mu.Unlock()
				if !maps.Equal(requests, map[kmsg.Key]int{want: 2}) {
					t.Errorf("requests for offsets in two quiet hours = %v, want two of %s", requests, want.Name())
				}
			})
		})
	}
}

// Ordinary commits take long to reach the coordinator. The application commits
// in transactions, around the time when a renewal would be on its way.
func TestRenewalUndoesNoTransaction(t *testing.T) {
	tune.Slow(t)
	for _, how := range []string{"transact", "TransactionOffsets", "unannounced", "after a commit"} {
		t.Run(how, func(t *testing.T) {
			forEachProtocol(t, func(t *testing.T, protocol consumer.GroupProtocol) {
				testSlowRenewals(t, how, protocol)
			})
		})
	}
}

func testSlowRenewals(t *testing.T, how string, protocol consumer.GroupProtocol) {
	o := sim.Options{OnCommit: func(c sim.Commit) {
		if c.After.Offset < c.Before.Offset {
			t.Errorf("offset %d replaced %d, want no offset to fall", c.After.Offset, c.Before.Offset)
		}
	}}
	simulate(t, o, func(w *world) {
		w.CreateTopic(orders, 1)
		w.Produce(at(0), 1)
		w.SetCommitted(group, at(0), 1, "")
		var c *consumer.Consumer
		s := quietSetup(viaRun, protocol)
		s.config.Commits = consumer.CommitManual
		s.built = func(built *consumer.Consumer) { c = built }
		s.handler = func(ctx context.Context, m *consumer.Message) error {
			switch {
			case how == "transact":
				return nil
			case how == "after a commit" && m.Offset == 1:
				return m.Commit(ctx)
			case how == "TransactionOffsets":
				_, _, err := c.TransactionOffsets(ctx, offsetsAt(m.At(), m.Offset+1, ""))
				w.must(err)
			}
			w.SetCommitted(group, m.At(), m.Offset+1, "") // stands for the application's transaction
			return nil
		}
		if how == "transact" {
			s.api = viaTransact
		}
		a := w.startAndWait(s)
		w.Produce(at(0), 2)
		w.expectCommitted(at(0), 3)
		a.network.Delay(kmsg.OffsetCommit, 28*time.Second)
		time.Sleep(time.Hour - time.Minute)
		for range 12 {
			w.Produce(at(0), 1)
			w.expectCommitted(at(0), w.Log(at(0)).End()) // no record waits for a renewal
			time.Sleep(10 * time.Second)
		}
		a.network.Delay(kmsg.OffsetCommit, 0)
		a.stop()
		w.expectCommitted(at(0), 15)
	})
}

// A renewal loses no progress, so its failure neither fails nor stalls Close.
func TestCloseOutlastsAFailedRenewal(t *testing.T) {
	for how, fail := range map[string]func(*world){
		"refused": func(w *world) { w.RefuseCommits(kerr.TopicAuthorizationFailed.Code) },
		"silent":  func(w *world) { w.Ignore(kmsg.OffsetCommit, kmsg.TxnOffsetCommit) },
	} {
		t.Run(how, func(t *testing.T) {
			forEach(t, []api{viaRun, viaSarama, viaTransact}, func(t *testing.T, via api) {
				withOrders(t, 1, 10, func(w *world) {
					a := w.startAndWait(setup{api: via})
					w.expectCommitted(at(0), 10)
					fail(w)
					began := time.Now()
					a.stop()
					a.expectNoLoss()
					if took := time.Since(began); took > 3*time.Second {
						t.Errorf("Close took %v, want at most 3s", took)
					}
				})
			})
		})
	}
}

// The log is truncated, and grows past the committed offset. The handler gets
// the new records, but fails. A renewal of the old offset with their leader
// epoch would hide the truncation from the next owner.
func TestRenewalHidesNoTruncation(t *testing.T) {
	tune.Slow(t)
	for how, apis := range map[string][]api{
		"own offset":       {viaRun, viaBatch, viaSarama, viaTransact},
		"inherited offset": {viaRun, viaBatch, viaTransact}, // saramagroup commits no epoch
		"after a seek":     {viaRun, viaBatch, viaTransact}, // saramagroup has no Seek
	} {
		t.Run(how, func(t *testing.T) {
			forEach(t, apis, func(t *testing.T, via api) {
				forEachProtocol(t, func(t *testing.T, protocol consumer.GroupProtocol) {
					simulate(t, sim.Options{}, func(w *world) {
						truncateAndFail(w, how, setup{api: via, config: consumer.Config{GroupProtocol: protocol}})
					})
				})
			})
		})
	}
}

func truncateAndFail(w *world, how string, s setup) {
	var failing atomic.Bool
	s.config.Failure.Retries = -1
	s.handle = func(*consumer.Message) {
		if failing.Load() {
			panic(errSink)
		}
	}
	a := readHundred(w, s)
	failing.Store(true)
	switch how {
	case "inherited offset":
		a.stop()
	case "after a seek": // the member's position is below the truncation, so it sees none
		w.must(a.consumer.Pause(at(0)))
		w.must(a.consumer.Seek(at(0), offset(50)))
	}
	ids := w.ElectUnclean(at(0), 1, 60, 70)
	switch how {
	case "inherited offset":
		a = w.start(s)
	case "after a seek":
		w.must(a.consumer.Resume(at(0)))
	}
	time.Sleep(20 * time.Second)
	a.stop()

	failing.Store(false)
	w.start(s)
	w.expectHandled(20*time.Second, ids)
	w.expectCommitted(at(0), 130)
}
