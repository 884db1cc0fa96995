package brokerfaults_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	sim "github.com/assignkit/assignkit/internal/testkit/fakecluster"
	"github.com/assignkit/assignkit/internal/testkit/tune"
)

// failOffsetFetch makes a client's OffsetFetch fail for a while, after a delay.
func failOffsetFetch(after, lasts time.Duration) func(*sim.Client) {
	return func(n *sim.Client) {
		if after == 0 {
			n.FailOffsetFetch(true)
		}
		time.AfterFunc(after, func() { n.FailOffsetFetch(true) })
		time.AfterFunc(after+lasts, func() { n.FailOffsetFetch(false) })
	}
}

// withLongHistory runs a test in each kind of group. Its members start at the
// latest offset of six partitions, and must not handle their history.
func withLongHistory(t *testing.T, test func(w *world, s setup)) {
	for kind, cfg := range map[string]consumer.Config{
		"classic": {}, "allow": {Conversion: consumer.ConversionAllow}, "consumer": brokerAssigned,
	} {
		t.Run(kind, func(t *testing.T) {
			simulate(t, sim.Options{}, func(w *world) {
				w.CreateTopic(orders, 6)
				old := w.produceAll(6, 10)
				cfg.Start = latest
				test(w, setup{config: cfg})
				w.expectHandled(time.Minute, w.produceAll(6, 1))
				w.expectSkipped(old)
			})
		})
	}
}

func TestSlowFirstStartReadsNoHistory(t *testing.T) {
	tune.Slow(t)
	for _, lasts := range []time.Duration{8 * time.Second, 45 * time.Second} {
		for slow := range 2 {
			t.Run(fmt.Sprint(lasts, "/", slow), func(t *testing.T) {
				withLongHistory(t, func(w *world, s setup) {
					for n := range 3 {
						s.wired = nil
						if n == slow {
							s.wired = failOffsetFetch(0, lasts)
						}
						w.start(s)
					}
					time.Sleep(lasts + 10*time.Second)
				})
			})
		}
	}
}

// startHalf starts two members. The first has joined when its OffsetFetch begins
// to fail, so only the second's partitions get offsets.
func startHalf(w *world, s setup, lasts time.Duration) (slow, healthy *app) {
	s.wired = func(n *sim.Client) { n.Delay(kmsg.ConsumerGroupHeartbeat, time.Second/10) }
	slow = w.start(s)
	failOffsetFetch(0, lasts)(slow.network)
	healthy = w.start(s)
	time.Sleep(45 * time.Second)
	return slow, healthy
}

func TestNewcomerFindsHalfOfTheStarts(t *testing.T) {
	withLongHistory(t, func(w *world, s setup) {
		startHalf(w, s, 65*time.Second)
		w.start(s)
		time.Sleep(time.Minute)
	})
}

// A survivor cannot tell a dead owner from one that reads a backlog. So it stores
// only the starts that it comes to own. The replacement looks up later ones.
func TestSurvivorStoresTheStartsOfADeadOwner(t *testing.T) {
	forEachProtocol(t, func(t *testing.T, protocol consumer.GroupProtocol) {
		simulate(t, sim.Options{ConsumerSession: 45 * time.Second}, func(w *world) {
			w.CreateTopic(orders, 6)
			old := w.produceAll(6, 10)
			s := setup{config: consumer.Config{GroupProtocol: protocol, Start: latest}}
			s.wired = func(n *sim.Client) { n.Delay(kmsg.ConsumerGroupHeartbeat, time.Second/10) } // both join at once
			owner := w.start(s)
			failOffsetFetch(0, time.Hour)(owner.network)
			survivor := w.start(s)
			w.within(time.Minute, func() error {
				if len(survivor.consumer.Owned()) == 0 {
					return errors.New("the survivor owns nothing, want some partitions")
				}
				return nil
			})
			owner.crash()
			written := w.produceAll(6, 1)
			var log logText
			s.config.Logger = log.logger()
			replacement := w.start(s)
			time.Sleep(2 * time.Minute)
			for p := range 6 {
				skipped := w.handled.hasAll(written[p:p+1]) != nil
				if skipped && (!replacement.owns(at(p)) || log.count("partitions start later") == 0) {
					t.Errorf("a record of orders-%d is skipped, want it handled or the replacement's warning", p)
				}
			}
			w.expectHandled(time.Minute, w.produceAll(6, 1))
			w.expectSkipped(old)
		})
	})
}

// The last member leaves the other's partitions without an offset. The next
// one reads their history rather than skip a record, and warns.
func TestGroupStopsWithHalfOfTheStarts(t *testing.T) {
	withOrders(t, 6, 10, func(w *world) {
		s := setup{config: consumer.Config{Start: latest, HandOver: consumer.HandOver{Off: true}}}
		slow, healthy := startHalf(w, s, time.Hour)
		slow.close() // it reports the starts that it could not store
		healthy.stop()
		written := w.produceAll(6, 1)
		var log logText
		s.config.Logger = log.logger()
		w.start(s)
		w.expectHandled(time.Minute, written)
		if log.count("partitions have no offset") != 1 || log.count("records=33") != 1 {
			t.Errorf("want one warning that three partitions are read in full:\n%s", &log.text)
		}
	})
}

func TestSlowSubscribeReadsNoHistory(t *testing.T) {
	withLongHistory(t, func(w *world, s setup) {
		w.CreateTopic("refunds", 2)
		s.config.Topics = []string{"refunds"}
		members := []*app{w.start(s), w.start(s)}
		time.Sleep(10 * time.Second)
		failOffsetFetch(0, 20*time.Second)(members[0].network)
		for _, a := range members {
			w.must(a.consumer.Subscribe([]string{"refunds"}, consumer.Pattern{Match: []string{"ord.*"}}))
		}
		time.Sleep(time.Minute)
	})
}

func TestStaticMemberKeepsPartitionsOfGrownTopic(t *testing.T) {
	withHistory(t, []api{viaRun, viaTransact}, func(w *world, s setup) {
		w.start(s)
		s.config.InstanceID = "pod"
		static := w.start(s)
		time.Sleep(20 * time.Second)
		static.stop()
		ids := growAndWrite(w)
		var log logText
		s.config.Logger = log.logger()
		static = w.start(s)
		time.Sleep(time.Second / 2)
		if s.config.GroupProtocol == consumer.GroupProtocolConsumer {
			if len(static.consumer.Owned()) == 0 || log.count("waiting for running members") > 0 {
				w.t.Errorf("the restarted member waits, want it to keep its partitions:\n%s", &log.text)
			}
		}
		w.expectHandled(30*time.Second, ids)
	})
}

// commitOne starts a member with manual commits. It commits one partition, while
// the other's start is not stored yet.
func commitOne(w *world, s *setup) *app {
	s.config.Commits, s.config.TopicInterval = consumer.CommitManual, time.Hour
	a := w.startAndWait(*s)
	w.Produce(at(0), 1)
	w.expectCommitted(at(0), 101)
	return a
}

func TestStartIsStoredAfterAShortFailure(t *testing.T) {
	withHistory(t, consumerAPIs, func(w *world, s setup) {
		s.config.HandOver.Off = true
		a := commitOne(w, &s)
		failOffsetFetch(0, 3*time.Second)(a.network)
		a.stop()
		w.expectCommitted(at(1), 100)
	})
}

func TestUnstoredStartIsAFailedCommit(t *testing.T) {
	withHistory(t, consumerAPIs, func(w *world, s setup) {
		s.config.HandOver.Off = true
		a := commitOne(w, &s)
		a.network.FailOffsetFetch(true)
		a.close()
		<-a.Done
		failed, ok := errors.AsType[*callbacks.CommitError](a.consumer.Close())
		if !ok || len(failed.Failed) != 1 || failed.Failed[at(1)] == nil {
			w.t.Errorf("Close: %v, want a failed commit of orders-1", a.consumer.Close())
		}
		if len(eventsOf[consumer.CommitFailed](a)) == 0 {
			w.t.Error("no CommitFailed event")
		}
	})
}

// The application has records of the partition, and crashes before it commits.
func TestStartIsStoredWhileRecordsAreHeld(t *testing.T) {
	withHistory(t, []api{viaRun}, func(w *world, s setup) {
		s.config.Commits, s.noCommits = consumer.CommitManual, true
		a := w.startAndWait(s)
		w.expectHandled(time.Second, w.produceAll(2, 1))
		w.must(a.consumer.Commit(w.t.Context(), offsetsAt(at(0), 101, "")))
		time.Sleep(15 * time.Second)
		w.expectCommitted(at(1), 100)
	})
}

func TestNoOnAssignForADeletedTopic(t *testing.T) {
	forEach(t, consumerAPIs, func(t *testing.T, via api) {
		simulate(t, sim.Options{OffsetsByName: true}, func(w *world) {
			w.CreateTopic(orders, 2)
			leader := w.startAndWait(setup{api: via})
			catchUp := leader.network.FreezeMetadata()
			w.DeleteTopic(orders)
			w.start(setup{api: via, config: consumer.Config{Callbacks: callbacks.Funcs{
				OnAssign: func(_ context.Context, a *callbacks.Assignment) error {
					if len(w.Logs()) == 0 {
						w.t.Errorf("OnAssign of %v, which does not exist", a.Added)
					}
					return nil
				},
			}}})
			time.Sleep(20 * time.Second)
			w.CreateTopic(orders, 2)
			ids := w.produceAll(2, 30)
			catchUp()
			w.expectHandled(time.Minute, ids)
		})
	})
}

func TestSetStartReplacesNoTransaction(t *testing.T) {
	withHistory(t, []api{viaRun, viaTransact}, func(w *world, s setup) {
		s.config.Commits, s.noCommits = consumer.CommitManual, true
		w.SetCommitted(group, at(1), 100, "")
		s.config.Callbacks = callbacks.Funcs{OnAssign: func(_ context.Context, a *callbacks.Assignment) error {
			w.SetCommitted(group, at(0), 42, "transaction")
			return a.SetStart(at(0), offset(100))
		}}
		w.startAndWait(s).stop()
		w.expectCommitted(at(0), 42)
	})
}

func TestRetentionPassesAStoredStart(t *testing.T) {
	withHistory(t, consumerAPIs, func(w *world, s setup) {
		growAndWrite(w)
		for p := 2; p < 6; p++ {
			w.SetCommitted(group, at(p), 0, "assignkit:first-added=2")
		}
		w.DeleteRecords(at(2), 5)
		s.config.OutOfRange = consumer.OutOfRangeFail
		a := w.startAndWait(s)
		_, failed := errors.AsType[*consumer.ReadError](a.consumer.Close())
		if !failed || len(eventsOf[consumer.OffsetOutOfRange](a)) != 1 {
			w.t.Errorf("Close: %v, want a ReadError and one OffsetOutOfRange event", a.consumer.Close())
		}
	})
}

func TestGuessesOfSeveralTopicsShareAWarning(t *testing.T) {
	withHistory(t, []api{viaRun}, func(w *world, s setup) {
		var log logText
		w.CreateTopic("refunds", 1)
		s.config.Topics, s.config.Logger = topics, log.logger()
		w.startAndWait(s).stop()
		w.AddPartitions("refunds", 1)
		added := at(1)
		added.Topic = "refunds"
		ids := append(growAndWrite(w), w.Produce(added, 2)...)
		w.start(s)
		w.expectHandled(10*time.Second, ids)
		if log.count("records=42") != 1 || log.count("level=WARN") != 1 {
			w.t.Errorf("want one warning, with the count:\n%s", &log.text)
		}
	})
}
