package brokerfaults_test

// A member writes no offset that could skip a record of a partition that it does
// not own.

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	sim "github.com/assignkit/assignkit/internal/testkit/fakecluster"
	"github.com/assignkit/assignkit/strategy"
)

var europe = strategy.TopicPartition{Topic: "orders-eu"}

func TestCanaryLeavesABacklogToItsOwner(t *testing.T) {
	forEach(t, append(consumerAPIs, viaTransact), func(t *testing.T, via api) {
		forEachProtocol(t, func(t *testing.T, protocol consumer.GroupProtocol) {
			simulate(t, sim.Options{ConsumerAssignor: "sticky"}, func(w *world) {
				w.CreateTopic(orders, 1)
				w.Produce(at(0), 1000)
				s := setup{config: consumer.Config{GroupProtocol: protocol, Commits: consumer.CommitManual}}
				s.noCommits = true
				owner := w.startAndWait(s)
				canary := w.start(setup{api: via, config: consumer.Config{GroupProtocol: protocol, Start: latest}})
				time.Sleep(time.Minute)
				if canary.owns(at(0)) {
					w.t.Fatal("the canary owns the partition, want it to have none")
				}
				canary.stop()
				owner.stop()
				w.startAndWait(s)
				if n := w.handled.repeats(); n != 1000 {
					t.Errorf("the restarted owner got %d uncommitted records, want 1000", n)
				}
			})
		})
	})
}

// The coordinator accepts any offset from the last member that leaves.
func TestLastMemberLeavesABacklogToItsOwner(t *testing.T) {
	withOrders(t, 2, 10, func(w *world) {
		s := setup{config: consumer.Config{Commits: consumer.CommitManual}, noCommits: true}
		s.config.HandOver.Off = true
		owner := w.startAndWait(s)
		canary := w.start(setup{config: consumer.Config{Start: latest, HandOver: s.config.HandOver}})
		time.Sleep(8 * time.Second)
		kept := at(int(owner.consumer.Owned()[0].Partitions[0]))
		// If the canary rejoined between the stops, the partition would be its own.
		canary.network.Delay(kmsg.JoinGroup, time.Minute)
		owner.stop()
		canary.stop()
		w.expectCommitted(kept, -1)
	})
}

// forEachPhase runs a test at ten times within one TopicInterval. That decides
// which member refreshes its metadata first.
func forEachPhase(t *testing.T, test func(w *world, s setup, phase time.Duration)) {
	for phase := 300 * time.Millisecond; phase < 10*time.Second; phase += time.Second {
		t.Run(phase.String(), func(t *testing.T) {
			simulate(t, sim.Options{}, func(w *world) {
				s := setup{config: consumer.Config{Start: latest, Topics: []string{}}}
				s.config.Pattern.Match = []string{"orders.*"}
				test(w, s, phase)
			})
		})
	}
}

// The newcomer gets none of the topic, so it does not learn that it is new.
func TestNewcomerLeavesANewTopicToItsBusyOwner(t *testing.T) {
	toEurope := func(c strategy.Choice) *strategy.Member {
		for _, m := range c.Members {
			if m.Labels["region"] == "eu" {
				return m
			}
		}
		return c.Members[0]
	}
	forEachPhase(t, func(w *world, s setup, phase time.Duration) {
		w.CreateTopic(orders, 2)
		s.config.Assignors = []strategy.Assignor{strategy.Choose("region", toEurope)}
		load := sync.OnceFunc(func() { time.Sleep(45 * time.Second) })
		owner := s
		owner.config.Labels = map[string]string{"region": "eu"}
		owner.config.Callbacks = callbacks.Funcs{OnAssign: func(context.Context, *callbacks.Assignment) error {
			load()
			return nil
		}}
		w.start(owner)
		time.Sleep(5*time.Second + phase)
		w.CreateTopic(europe.Topic, 1)
		ids := w.Produce(europe, 10)
		w.start(s)
		w.expectHandled(3*time.Minute, ids)
	})
}

// One of two newcomers gets the topic, and dies before it has stored the start.
func TestNewcomerLeavesANewTopicToItsWitness(t *testing.T) {
	forEachPhase(t, func(w *world, s setup, phase time.Duration) {
		w.CreateTopic(orders, 1)
		w.start(s)
		time.Sleep(time.Minute + phase)
		w.CreateTopic(europe.Topic, 1)
		ids := w.Produce(europe, 10)
		doomed := s
		doomed.wired = func(c *sim.Client) { c.Delay(kmsg.OffsetCommit, 2*time.Minute) }
		owner := w.start(doomed)
		time.Sleep(100 * time.Millisecond)
		w.start(s)
		time.Sleep(4 * time.Second)
		owner.crash()
		w.expectHandled(3*time.Minute, ids)
	})
}
