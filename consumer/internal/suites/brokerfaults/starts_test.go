package brokerfaults_test

import (
	"context"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	sim "github.com/assignkit/assignkit/internal/testkit/fakecluster"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategy"
)

var (
	memberAPIs = []api{viaRun, viaBatch, viaPoll, viaSarama}
	// consumerAPIs are those in which the application has a Consumer.
	consumerAPIs = []api{viaRun, viaBatch, viaPoll}
)

// withHistory runs a test for each API and protocol. Members start at the
// latest offset of two partitions, whose 100 records each they must not handle.
// The group must store only ordinary offsets.
func withHistory(t *testing.T, apis []api, test func(w *world, s setup)) {
	forEach(t, apis, func(t *testing.T, via api) {
		forEachProtocol(t, func(t *testing.T, protocol consumer.GroupProtocol) {
			o := sim.Options{OnCommit: func(c sim.Commit) {
				if c.After.Offset < 0 {
					t.Errorf("%s committed offset %d for %s", c.Client, c.After.Offset, name(c.Partition))
				}
			}}
			simulate(t, o, func(w *world) {
				w.CreateTopic(orders, 2)
				old := w.produceAll(2, 100)
				test(w, setup{api: via, config: consumer.Config{GroupProtocol: protocol, Start: latest}})
				w.expectSkipped(old)
			})
		})
	})
}

func (w *world) expectSkipped(ids []sim.RecordID) {
	w.t.Helper()
	time.Sleep(time.Minute)
	if n := len(ids) - len(w.handled.missing(ids)); n > 0 {
		w.t.Errorf("%d records from before the start were handled", n)
	}
}

// startAndWait starts a member, and waits until it has its partitions.
func (w *world) startAndWait(s setup) *app {
	a := w.start(s)
	time.Sleep(5 * time.Second)
	return a
}

// setStart starts a topic's partitions that have no committed offset.
func setStart(topic string, start callbacks.Start) callbacks.Funcs {
	return callbacks.Funcs{OnAssign: func(_ context.Context, a *callbacks.Assignment) error {
		for p := range callbacks.Each(a.Added) {
			if _, committed := a.Committed[p]; !committed && p.Topic == topic {
				a.SetStart(p, start)
			}
		}
		return nil
	}}
}

func TestCrashBeforeTheFirstCommit(t *testing.T) {
	withHistory(t, []api{viaRun, viaBatch, viaPoll, viaTransact}, func(w *world, s setup) {
		s.config.CommitInterval = time.Hour
		w.startAndWait(s).crash()
		ids := w.produceAll(2, 5)
		w.start(s)
		w.expectHandled(time.Minute, ids)
	})
}

func TestStartOfOnAssignIsStored(t *testing.T) {
	withHistory(t, []api{viaRun, viaTransact}, func(w *world, s setup) {
		s.config.Start = callbacks.Start{}
		s.config.Callbacks = setStart(orders, latest)
		w.startAndWait(s).stop()
		ids := w.produceAll(2, 5)
		w.start(s)
		w.expectHandled(time.Minute, ids)
	})
}

func TestQuietPartitionKeepsItsStart(t *testing.T) {
	tune.Slow(t)
	for how, change := range map[string]func(*world, *app){
		"restart": func(_ *world, a *app) { a.close(); <-a.Done },
		"crash":   func(_ *world, a *app) { time.Sleep(time.Minute); a.crash() },
		"join":    func(*world, *app) {},
	} {
		for quiet := range 2 {
			t.Run(how+"/"+name(at(quiet)), func(t *testing.T) {
				withHistory(t, append(memberAPIs, viaTransact), func(w *world, s setup) {
					s.config.Commits = consumer.CommitManual
					a := w.startAndWait(s)
					w.Produce(at(1-quiet), 1)
					w.expectCommitted(at(1-quiet), 101)
					change(w, a)
					w.start(s)
					if how == "join" {
						time.Sleep(10 * time.Second)
					}
					w.expectHandled(time.Minute, w.Produce(at(quiet), 5))
				})
			})
		}
	}
}

func TestProgramThatNeverCommits(t *testing.T) {
	tune.Slow(t)
	withHistory(t, consumerAPIs, func(w *world, s setup) {
		s.config.Commits, s.noCommits = consumer.CommitManual, true
		a := w.startAndWait(s)
		w.expectHandled(time.Second, w.produceAll(2, 5))
		time.Sleep(time.Minute)
		a.stop()
		missed := w.produceAll(2, 5)
		w.startAndWait(s)
		second := w.start(s)
		time.Sleep(10 * time.Second)
		w.must(second.ready())
		w.expectHandled(time.Second, w.produceAll(2, 5))
		w.expectSkipped(missed)
		w.expectNoRepeats()
		w.expectCommitted(at(0), -1)
	})
}

func TestAddedPartitionGetsItsFirstOffset(t *testing.T) {
	withHistory(t, memberAPIs, func(w *world, s setup) {
		s.config.Commits, s.noCommits = consumer.CommitManual, true
		a := w.startAndWait(s)
		ids := growAndWrite(w)
		a.stop()
		for p := 2; p < 6; p++ {
			w.expectCommitted(at(p), 0)
		}
		w.start(s)
		w.expectHandled(10*time.Second, ids)
	})
}

func TestMarkersAreRead(t *testing.T) {
	withHistory(t, []api{viaRun, viaTransact}, func(w *world, s setup) {
		ids := growAndWrite(w)
		for _, p := range []int{0, 2} {
			w.SetCommitted(group, at(p), -1, "assignkit:first-added=2")
		}
		w.start(s)
		w.expectHandled(10*time.Second, ids)
		w.expectCommitted(at(0), 100)
	})
}

func TestGuessIsLoggedWithItsCount(t *testing.T) {
	withHistory(t, []api{viaRun, viaTransact}, func(w *world, s setup) {
		var log logText
		s.config.Logger = log.logger()
		a := w.startAndWait(s)
		w.expectHandled(time.Second, w.produceAll(2, 1))
		a.stop()
		ids := growAndWrite(w)
		w.start(s)
		w.expectHandled(10*time.Second, ids)
		if n := log.count(`partitions=orders:2-5 records=40`); n != 1 || log.count("level=WARN") != 1 {
			w.t.Errorf("want one warning, with the count:\n%s", &log.text)
		}
	})
}

var retries = strategy.TopicPartition{Topic: "orders-retry"}

// withRetryTopic stops a group, and gives it a backlog and a retry topic. The
// handler writes a record there for each order.
func withRetryTopic(t *testing.T, test func(w *world, s setup)) {
	withHistory(t, []api{viaRun, viaBatch, viaPoll, viaTransact}, func(w *world, s setup) {
		w.startAndWait(s).stop()
		w.CreateTopic(retries.Topic, 1)
		backlog := w.produceAll(2, 10)
		s.config.Topics = []string{orders, retries.Topic}
		s.handle = func(m *consumer.Message) {
			if m.Topic == orders {
				w.Produce(retries, 1)
			}
		}
		test(w, s)
		w.expectHandled(time.Minute, backlog)
		w.expectHandled(time.Minute, w.Log(retries).Records)
	})
}

func TestRetryTopicOfSlowMember(t *testing.T) {
	tune.Slow(t)
	withRetryTopic(t, func(w *world, s setup) {
		s.config.Callbacks = callbacks.Funcs{OnAssign: func(_ context.Context, a *callbacks.Assignment) error {
			for p := range callbacks.Each(a.Added) {
				if p == retries {
					time.Sleep(5 * time.Second)
				}
			}
			return nil
		}}
		for range 3 {
			w.start(s)
		}
	})
}

// The manual's recipe needs no lookup before the handlers run.
func TestRecipeOfRetryTopic(t *testing.T) {
	withRetryTopic(t, func(w *world, s setup) {
		s.config.Commits = consumer.CommitManual
		s.config.Callbacks = setStart(retries.Topic, callbacks.Start{From: callbacks.FromEarliest})
		w.Ignore(kmsg.ListOffsets)
		w.start(s)
		time.Sleep(30 * time.Second)
		w.Ignore()
	})
}

func TestSubscribeResolvesTheStart(t *testing.T) {
	withHistory(t, []api{viaRun, viaTransact}, func(w *world, s setup) {
		w.CreateTopic("refunds", 1)
		s.config.Topics = []string{"refunds"}
		a := w.startAndWait(s)
		w.must(a.consumer.Subscribe([]string{"refunds", orders}, consumer.Pattern{}))
		w.expectHandled(10*time.Second, w.produceAll(2, 5))
	})
}

func TestUnresolvedStartHoldsUpNoOther(t *testing.T) {
	tune.Slow(t)
	withHistory(t, append(memberAPIs, viaTransact), func(w *world, s setup) {
		w.RefuseSilent()
		w.Isolate(1, true)
		a := w.start(s)
		time.Sleep(15 * time.Second)
		w.expectHandled(time.Second, w.Produce(at(0), 5))
		if a.ready() == nil {
			w.t.Error("the member is ready without the start of orders-1")
		}
		w.Isolate(1, false)
		w.within(15*time.Second, a.ready)
		w.expectHandled(time.Second, w.Produce(at(1), 5))
	})
}

func TestRefusedStartIsStoredLater(t *testing.T) {
	withHistory(t, []api{viaTransact}, func(w *world, s setup) {
		var log logText
		s.config.Logger = log.logger()
		w.RefuseCommits(int16(sarama.ErrTopicAuthorizationFailed))
		w.startAndWait(s)
		w.RefuseCommits(0)
		w.expectCommitted(at(1), 100)
		if log.count("storing the start") == 0 {
			w.t.Error("the refusal was not logged")
		}
	})
}

func TestCommitBelowTheStoredStart(t *testing.T) {
	withHistory(t, []api{viaRun}, func(w *world, s setup) {
		s.config.CommitInterval = time.Hour
		a := w.startAndWait(s)
		w.expectCommitted(at(0), 100)
		w.must(a.consumer.Commit(w.t.Context(), map[strategy.TopicPartition]callbacks.Offset{at(0): {Offset: 7}}))
		w.expectCommitted(at(0), 7)
	})
}

func TestLateTopicIDIsUsed(t *testing.T) {
	simulate(t, sim.Options{}, func(w *world) {
		w.startAndWait(setup{})
		late := w.startAndWait(setup{config: consumer.Config{TopicInterval: time.Hour}})
		catchUp := late.network.FreezeMetadata()
		w.CreateTopic(orders, 2)
		time.Sleep(10 * time.Second)
		catchUp()
		w.AddPartitions(orders, 2)
		time.Sleep(20 * time.Second)
		w.expectHandled(time.Second, w.produceAll(4, 5))
		late.stop()
		for p := range 4 {
			w.expectCommitted(at(p), 5)
		}
		if failed := eventsOf[consumer.CommitFailed](late); len(failed) > 0 {
			w.t.Error(failed[0].Err)
		}
	})
}

// The commit of a start gets no response, and is sent again later.
func TestLateStartReplacesNoTransaction(t *testing.T) {
	for how, begin := range map[string]func(*world, setup){
		"after a refusal": func(w *world, s setup) {
			w.RefuseCommits(int16(sarama.ErrTopicAuthorizationFailed))
			w.startAndWait(s)
			w.Ignore(kmsg.OffsetCommit)
			w.RefuseCommits(0)
			time.Sleep(6 * time.Second)
		},
		"with a seek": func(w *world, s setup) {
			w.Ignore(kmsg.OffsetCommit)
			a := w.startAndWait(s)
			time.Sleep(time.Second)
			w.must(a.consumer.Seek(at(0), offset(100)))
		},
	} {
		t.Run(how, func(t *testing.T) {
			withHistory(t, []api{viaTransact}, func(w *world, s setup) {
				begin(w, s)
				w.Produce(at(0), 5)
				time.Sleep(time.Second)
				w.Ignore()
				time.Sleep(time.Minute)
				w.expectCommitted(at(0), 105)
			})
		})
	}
}

// Another client has kept a stored start's metadata in its commit.
func TestStoredStartIsItsOffset(t *testing.T) {
	withHistory(t, []api{viaRun}, func(w *world, s setup) {
		w.SetCommitted(group, at(1), 100, "assignkit:first-added=1")
		ids := w.Produce(at(1), 5)
		w.start(s)
		w.expectHandled(10*time.Second, ids)
	})
}

func TestStoredStartFollowsOnAssign(t *testing.T) {
	withHistory(t, memberAPIs, func(w *world, s setup) {
		w.SetCommitted(group, at(0), 100, "")
		s.config.Commits, s.config.Callbacks = consumer.CommitManual, setStart(orders, latest)
		w.startAndWait(s).stop()
		w.expectCommitted(at(1), 100)
	})
}
