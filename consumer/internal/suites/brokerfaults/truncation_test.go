package brokerfaults_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/finished"
	sim "github.com/assignkit/assignkit/internal/testkit/fakecluster"
	"github.com/assignkit/assignkit/strategy"
)

var (
	allAPIs = []api{viaRun, viaBatch, viaPoll, viaSarama, viaReader}
	// nativeAPIs leaves out saramagroup, which follows Sarama: it commits marks
	// as they are, without an epoch, and outlasts an offset that is out of range.
	nativeAPIs = []api{viaRun, viaBatch, viaPoll, viaReader}
)

// readHundred starts an application and has it commit 100 records of orders-0.
func readHundred(w *world, s setup) *app {
	w.t.Helper()
	w.CreateTopic(orders, 1)
	ids := w.Produce(at(0), 100)
	a := w.start(s)
	w.expectHandled(10*time.Second, ids)
	w.expectCommitted(at(0), 100)
	return a
}

func TestTruncationWhileRunning(t *testing.T) {
	forEach(t, allAPIs, func(t *testing.T, via api) {
		onBothVersions(t, sim.Options{}, func(w *world) {
			readHundred(w, setup{api: via})
			w.expectHandled(10*time.Second, w.ElectUnclean(at(0), 1, 60, 70))
			w.expectCommitted(at(0), 130)
			w.expectNoRepeats()
		})
	})
}

// A batch never has records from both sides of a truncation.
func TestTruncationWhileABatchWaits(t *testing.T) {
	simulate(t, sim.Options{}, func(w *world) {
		w.CreateTopic(orders, 1)
		old := w.Produce(at(0), 100)
		limits := consumer.BatchLimits{MaxRecords: 1000, MaxWait: time.Minute}
		w.start(setup{api: viaBatch, config: consumer.Config{Batch: limits}})
		time.Sleep(10 * time.Second)
		ids := w.ElectUnclean(at(0), 1, 60, 70)
		w.expectHandled(10*time.Second, old)
		w.expectCommitted(at(0), 60)
		w.expectHandled(2*time.Minute, ids)
		w.expectCommitted(at(0), 130)
		w.expectNoRepeats()
	})
}

func TestTruncationWhileStopped(t *testing.T) {
	forEach(t, nativeAPIs, func(t *testing.T, via api) {
		onBothVersions(t, sim.Options{}, func(w *world) {
			readHundred(w, setup{api: via}).stop()
			ids := w.ElectUnclean(at(0), 1, 60, 70)
			w.start(setup{api: via})
			w.expectHandled(10*time.Second, ids)
			w.expectCommitted(at(0), 130)
			w.expectNoRepeats()
		})
	})
}

// The member reads no record from which to learn the leader epoch, so its
// commit must carry the epoch from ListOffsets. The test omits saramagroup,
// which commits only marked offsets.
func TestTruncationAfterStartAtLatest(t *testing.T) {
	forEach(t, []api{viaRun, viaPoll, viaReader}, func(t *testing.T, via api) {
		onBothVersions(t, sim.Options{}, func(w *world) {
			w.CreateTopic(orders, 1)
			old := w.Produce(at(0), 100)
			s := setup{api: via, config: consumer.Config{Start: latest}}
			first := w.start(s)
			time.Sleep(10 * time.Second)
			first.stop()
			w.expectCommitted(at(0), 100)

			ids := w.ElectUnclean(at(0), 1, 60, 70)
			if via == viaReader {
				s.config = consumer.Config{} // a Reader that starts at the latest offset would ignore the commit
			}
			w.start(s)
			w.expectHandled(10*time.Second, ids)
			if n := len(old) - len(w.handled.missing(old)); n > 0 {
				w.t.Errorf("%d records from before the start were handled", n)
			}
		})
	})
}

func TestSmallTruncationRepeatsNothing(t *testing.T) {
	forEach(t, allAPIs, func(t *testing.T, via api) {
		onBothVersions(t, sim.Options{}, func(w *world) {
			w.CreateTopic(orders, 1)
			w.start(setup{api: via})
			w.expectHandled(10*time.Second, w.Produce(at(0), 1000))
			w.ElectUnclean(at(0), 1, 995, 0)
			time.Sleep(10 * time.Second)
			w.expectHandled(10*time.Second, w.Produce(at(0), 3))
			w.expectCommitted(at(0), 998)
			w.expectNoRepeats()
		})
	})
}

// The log grows back to the committed offset. The member must commit that
// offset again, with the new leader epoch.
func TestTruncatedLogRegrowsToTheCommit(t *testing.T) {
	forEach(t, nativeAPIs, func(t *testing.T, via api) {
		simulate(t, sim.Options{}, func(w *world) {
			readHundred(w, setup{api: via})
			w.expectHandled(10*time.Second, w.ElectUnclean(at(0), 1, 60, 40))
			time.Sleep(5 * time.Second)
			if got, want := w.Committed(group, at(0)), (sim.Offset{Offset: 100, Epoch: 1}); got != want {
				w.t.Errorf("the group has %+v, want %+v", got, want)
			}
		})
	})
}

// The log is truncated below the committed offset. The member must commit a
// lower offset, or a restart would skip the new records below the old offset.
func TestCommitsFollowShorterLog(t *testing.T) {
	modes := map[string]consumer.CommitMode{"auto": consumer.CommitAuto, "manual": consumer.CommitManual}
	forEach(t, allAPIs, func(t *testing.T, via api) {
		for name, mode := range modes {
			t.Run(name, func(t *testing.T) {
				onBothVersions(t, sim.Options{}, func(w *world) {
					s := setup{api: via, config: consumer.Config{Commits: mode}}
					first := readHundred(w, s)
					w.expectHandled(10*time.Second, w.ElectUnclean(at(0), 1, 10, 20))
					w.expectCommitted(at(0), 30)
					first.stop()

					ids := w.Produce(at(0), 90)
					w.start(s)
					w.expectHandled(10*time.Second, ids)
					w.expectCommitted(at(0), 120)
					w.expectNoRepeats()
				})
			})
		}
	})
}

func TestOnResetComesBetweenOldAndNewRecords(t *testing.T) {
	forEach(t, []api{viaRun, viaPoll}, func(t *testing.T, via api) {
		simulate(t, sim.Options{}, func(w *world) {
			var mu sync.Mutex
			var seen []string
			see := func(format string, args ...any) {
				mu.Lock()
				defer mu.Unlock()
				seen = append(seen, fmt.Sprintf(format, args...))
			}
			failures := 1
			onAssign := func(_ context.Context, a *callbacks.Assignment) error {
				return a.OnReset(func(_ context.Context, r callbacks.Reset) error {
					see("%s %d %t", name(r.Partition), r.Next, r.Diverged)
					failures--
					if failures >= 0 {
						return errors.New("the store is busy")
					}
					return nil
				})
			}
			readHundred(w, setup{
				api: via, handle: func(m *consumer.Message) { see("%d", m.Offset) },
				config: consumer.Config{
					Callbacks: callbacks.Funcs{OnAssign: onAssign}, Failure: consumer.FailurePolicy{Retries: 1},
				},
			})
			w.expectHandled(10*time.Second, w.ElectUnclean(at(0), 1, 60, 2))
			mu.Lock()
			defer mu.Unlock()
			want := []string{"99", "orders-0 60 true", "orders-0 60 true", "60", "61"}
			if got := seen[99:]; !slices.Equal(got, want) {
				w.t.Errorf("got %q, want %q", got, want)
			}
		})
	})
}

// onReset returns a setup with manual commits that registers f as the OnReset
// callback.
func onReset(via api, f callbacks.ResetFunc) setup {
	onAssign := func(_ context.Context, a *callbacks.Assignment) error { return a.OnReset(f) }
	funcs := callbacks.Funcs{OnAssign: onAssign}
	return setup{api: via, config: consumer.Config{Callbacks: funcs, Commits: consumer.CommitManual}}
}

func TestCommitInOnResetGoesBack(t *testing.T) {
	for _, restart := range []bool{false, true} {
		simulate(t, sim.Options{}, func(w *world) {
			var current atomic.Pointer[app]
			s := onReset(viaRun, func(ctx context.Context, r callbacks.Reset) error {
				offsets := map[strategy.TopicPartition]callbacks.Offset{r.Partition: {Offset: r.Next}}
				return current.Load().consumer.Commit(ctx, offsets)
			})
			current.Store(readHundred(w, s))
			if restart {
				current.Load().stop()
			}
			w.ElectUnclean(at(0), 1, 60, 0)
			if restart {
				current.Store(w.start(s))
			}
			w.expectCommitted(at(0), 60)
		})
	}
}

func TestResetOutOfRangeIsNoDivergence(t *testing.T) {
	simulate(t, sim.Options{}, func(w *world) {
		w.CreateTopic(orders, 1)
		w.Produce(at(0), 95)
		resets := make(chan callbacks.Reset, 1)
		onAssign := func(_ context.Context, a *callbacks.Assignment) error {
			return errors.Join(
				a.SetStart(at(0), callbacks.Start{From: callbacks.FromOffset, Offset: 100}),
				a.OnReset(func(_ context.Context, r callbacks.Reset) error { resets <- r; return nil }),
			)
		}
		w.start(setup{config: consumer.Config{Callbacks: callbacks.Funcs{OnAssign: onAssign}}})
		w.expectCommitted(at(0), 95)
		if got, want := <-resets, (callbacks.Reset{Partition: at(0)}); got != want {
			w.t.Errorf("got %+v, want %+v", got, want)
		}
	})
}

// The application polls slowly, so the truncation is queued behind records from
// the old log.
func TestPollReturnsWhileOnResetRuns(t *testing.T) {
	simulate(t, sim.Options{}, func(w *world) {
		w.CreateTopic(orders, 1)
		w.Produce(at(0), 100)
		handle, reset := make(chan struct{}), make(chan struct{})
		defer close(reset)
		s := onReset(viaPoll, func(context.Context, callbacks.Reset) error { <-reset; return nil })
		s.handle, s.noCommits = func(*consumer.Message) { <-handle }, true
		a := w.start(s)
		time.Sleep(10 * time.Second)
		w.ElectUnclean(at(0), 1, 60, 10)
		time.Sleep(10 * time.Second)
		close(handle)
		time.Sleep(time.Second)
		a.Cancel()
		time.Sleep(time.Second)
		if !a.polled.Load() {
			w.t.Error("Poll ignores its context")
		}
	})
}

// A seek discards the fetch that detected the truncation, so the next fetch
// must detect the truncation again.
func TestTruncationBeforeASeek(t *testing.T) {
	forEach(t, []api{viaRun, viaBatch, viaPoll, "workers"}, func(t *testing.T, via api) {
		forEachProtocol(t, func(t *testing.T, protocol consumer.GroupProtocol) {
			simulate(t, sim.Options{}, func(w *world) {
				w.CreateTopic(orders, 1)
				w.Produce(at(0), 100)
				var c *consumer.Consumer
				var seeked atomic.Bool
				elected := make(chan struct{})
				s := setup{api: via, built: func(built *consumer.Consumer) { c = built }}
				s.config.GroupProtocol = protocol
				s.handle = func(m *consumer.Message) {
					if m.Offset != 90 || seeked.Swap(true) {
						return
					}
					<-elected
					w.must(c.Seek(at(0), callbacks.Start{From: callbacks.FromOffset, Offset: 80}))
				}
				if via == "workers" {
					s.api, s.config.Workers = viaRun, 4
				}
				w.start(s)
				time.Sleep(10 * time.Second)
				ids := w.ElectUnclean(at(0), 1, 60, 70)
				time.Sleep(5 * time.Second)
				close(elected)
				w.expectHandled(time.Minute, ids)
				w.expectCommitted(at(0), 130)
			})
		})
	})
}

func TestOnResetMaySeekPastATruncation(t *testing.T) {
	simulate(t, sim.Options{}, func(w *world) {
		var c *consumer.Consumer
		var resets atomic.Int32
		s := setup{api: viaRun, built: func(built *consumer.Consumer) { c = built }}
		s.config.Callbacks = callbacks.Funcs{OnAssign: func(_ context.Context, a *callbacks.Assignment) error {
			return a.OnReset(func(_ context.Context, r callbacks.Reset) error {
				resets.Add(1)
				return c.Seek(r.Partition, callbacks.Start{From: callbacks.FromOffset, Offset: 90})
			})
		}}
		readHundred(w, s)
		ids := w.ElectUnclean(at(0), 1, 60, 70)
		w.expectHandled(time.Minute, ids[30:])
		if skipped := len(w.handled.missing(ids)); skipped != 30 || resets.Load() != 1 {
			t.Errorf("%d records were skipped, with %d resets", skipped, resets.Load())
		}
	})
}

func TestMarkSkipsAheadAfterATruncation(t *testing.T) {
	withOrders(t, 1, 20, func(w *world) {
		var skip atomic.Bool
		handler := claimFunc(func(s sarama.ConsumerGroupSession, c sarama.ConsumerGroupClaim) error {
			for m := range c.Messages() {
				s.MarkMessage(m, "")
				if skip.Load() {
					s.MarkOffset(orders, 0, m.Offset+5, "")
				}
			}
			return nil
		})
		w.start(setup{api: viaSarama, claims: handler})
		w.expectCommitted(at(0), 20)
		w.ElectUnclean(at(0), 1, 10, 20)
		w.expectCommitted(at(0), 30)
		skip.Store(true)
		w.Produce(at(0), 1)
		w.expectCommitted(at(0), 35)
	})
}

// Sarama's AddMessageToTxn commits leader epoch 0 for any record.
func TestFalseEpochRepeatsNoRecord(t *testing.T) {
	forEach(t, allAPIs, func(t *testing.T, via api) {
		simulate(t, sim.Options{}, func(w *world) {
			w.CreateTopic(orders, 1)
			old := w.Produce(at(0), 10)
			w.Elect(at(0), 1)
			old = append(old, w.Produce(at(0), 90)...)
			w.SetCommittedEpoch(group, at(0), sim.Offset{Offset: 100}, "")

			first := w.start(setup{api: via})
			time.Sleep(2 * time.Hour) // its renewals must not make the epoch its own
			first.stop()
			w.start(setup{api: via})

			w.expectHandled(10*time.Second, w.Produce(at(0), 5))
			w.expectSkipped(old)
		})
	})
}

// Metadata returns a commit's metadata, unless that is only the tag of its
// leader epoch.
func (w *world) Metadata(group string, p strategy.TopicPartition) string {
	metadata := w.Cluster.Metadata(group, p)
	if metadata == finished.Empty {
		return ""
	}
	return metadata
}

func TestCommitsGoOnIfTheBrokerRefusesTheEpochsTag(t *testing.T) {
	forEach(t, allAPIs, func(t *testing.T, via api) {
		simulate(t, sim.Options{}, func(w *world) {
			w.SetMaxMetadata(4)
			readHundred(w, setup{api: via})
		})
	})
}
