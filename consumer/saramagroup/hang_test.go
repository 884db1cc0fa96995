package saramagroup_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/tune"
)

func shortRebalances(c *sarama.Config) { c.Consumer.Group.Rebalance.Timeout = 2 * time.Second }

// stick blocks until the test ends.
func (r *rig) stick(session) error {
	<-r.Context().Done()
	return nil
}

// takeOver starts a member with a handler that sticks, and then another, which
// must get both partitions.
func takeOver(r *rig, h, stuck *handler) {
	go r.consume(r.Context(), r.group("a"), stuck)
	r.await(stuck, "claim", 2)
	other := &handler{}
	r.loop(r.group("b"), other)
	r.await(other, "setup [0 1]", 1)
	h.note("taken over")
}

var hangComparisons = map[string]comparison{
	"a stuck claim": {
		config: shortRebalances,
		play: func(r *rig, h *handler) {
			takeOver(r, h, &handler{consume: func(s session, _ claim) error { return r.stick(s) }})
		},
		more: 1,
		want: "taken over",
	},
	"a stuck Cleanup": {
		config: shortRebalances,
		play:   func(r *rig, h *handler) { takeOver(r, h, &handler{cleanup: r.stick}) },
		more:   1,
		want:   "taken over",
	},
	"a stuck Cleanup without partitions": {
		play: func(r *rig, h *handler) {
			owner := &handler{}
			stuck := &handler{cleanup: r.stick}
			other := &handler{}
			leave := r.loop(r.group("a"), owner)
			r.await(owner, "claim", 1)
			// A group uses its members' longest timeout. So the owner has time
			// to rejoin on a busy machine.
			r.adjust = shortRebalances
			go r.consume(r.Context(), r.group("b"), stuck)
			r.await(stuck, "setup []", 1)
			leave()
			r.await(stuck, "cleanup []", 1)
			r.loop(r.group("c"), other)
			r.await(other, "claim", 1)
			h.note("taken over")
		},
		want: "taken over",
	},
}

// The first rebalance gives the stuck member nothing, and the second may.
func TestAnIdleMemberIsStuckThroughTwoRebalances(t *testing.T) {
	for kind, options := range kinds {
		if options == nil {
			continue // on real time, the owner could miss a short rebalance
		}
		embeddedtest.RunVirtual(t, kind, func(t *testing.T) {
			r := newRig(t, embeddedCluster(t), options, 1)
			r.adjust = shortRebalances
			owner := &handler{}
			stuck := &handler{cleanup: r.stick}
			other := &handler{}
			leave := r.loop(r.group("a"), owner)
			r.await(owner, "claim", 1)
			go r.consume(r.Context(), r.group("b"), stuck)
			r.await(stuck, "setup []", 1)
			r.loop(r.group("c"), other)
			r.await(other, "setup []", 1)
			leave()
			r.await(other, "claim", 1)
		})
	}
}

// The member cannot know when between two heartbeats a rebalance began. It must
// not give up while the group may still be waiting.
func TestAFlushMayTakeTheRebalanceTimeout(t *testing.T) {
	inEveryMode(t, 2, func(r *simulation) {
		r.adjust = func(c *sarama.Config) {
			c.Consumer.Group.Rebalance.Timeout = 10 * time.Second
			c.Consumer.Group.Heartbeat.Interval = 3 * time.Second
		}
		r.produce(0, 1)
		h := &handler{consume: func(s session, c claim) error {
			var last *sarama.ConsumerMessage
			for last = range c.Messages() {
			}
			time.Sleep(6500 * time.Millisecond)
			if last != nil {
				s.MarkMessage(last, "")
			}
			return nil
		}}
		r.start("a", h)
		r.await(h, "claim", 2)
		time.Sleep(time.Second)
		r.start("b", &handler{})
		r.await(h, "cleanup", 1)
		time.Sleep(time.Second)
		r.equal("commit", r.committed(), 1)
	})
}

func TestCommitReturnsDuringRetriableErrors(t *testing.T) {
	for _, code := range []sarama.KError{
		sarama.ErrOffsetsLoadInProgress, sarama.ErrNotCoordinatorForConsumer, sarama.ErrRequestTimedOut,
		sarama.ErrConsumerCoordinatorNotAvailable, sarama.ErrUnknownTopicOrPartition,
	} {
		inEveryMode(t, 1, func(r *simulation) {
			r.adjust = func(c *sarama.Config) { c.Consumer.Offsets.AutoCommit.Enable = false }
			r.produce(0, 1)
			r.consume(r.Context(), r.group("a"), &handler{consume: func(s session, c claim) error {
				s.MarkMessage(<-c.Messages(), "")
				r.fake.RefuseCommits(int16(code))
				mend := time.AfterFunc(time.Minute, func() { r.fake.RefuseCommits(0) })
				defer mend.Stop()
				r.within(2*time.Second, code.Error(), s.Commit)
				r.fake.RefuseCommits(0)
				time.Sleep(2 * time.Second)
				s.Commit()
				return nil
			}})
			r.equal("commit", r.committed(), 1)
		})
	}
}

// In a classic group the second process fences the first. Under KIP-848 the
// brokers refuse the second.
func TestTwoProcessesWithOneInstanceID(t *testing.T) {
	tune.Slow(t)
	inEveryMode(t, 1, func(r *simulation) {
		r.adjust = static
		var seen tally
		loser, winner := seen.marking(0), seen.marking(0)
		first := r.start("a", loser)
		r.await(loser, "claim", 1)
		running := r.start("a", winner)
		if r.options.GroupProtocol != "" {
			loser, winner = winner, loser
			running = first
		}
		r.await(winner, "claim", 1)
		time.Sleep(time.Second) // a restarted leader rebalances once
		calls := winner.String()
		time.Sleep(15 * time.Second)
		r.equal("the winner's calls", winner, calls)
		claims := strings.Count(loser.String(), "claim from")
		_ = running.Close() // may return an unread error
		r.await(loser, "claim from", claims+1)
		r.expectOnce(&seen, r.produce(0, 3))
	})
}

func TestStoppingWhileBrokersRefuseConnections(t *testing.T) {
	tune.Slow(t)
	for _, how := range []string{"Close", "cancel", "HandOverOnCancel"} {
		for _, outage := range []time.Duration{0, time.Second, 20 * time.Second} {
			t.Run(how+"/"+outage.String(), func(t *testing.T) {
				inEveryMode(t, 2, func(r *simulation) { stopInOutage(r, how, outage) })
			})
		}
	}
}

func stopInOutage(r *simulation, how string, outage time.Duration) {
	if how == "HandOverOnCancel" {
		r.options.HandOver = true
		r.options.HandOverOnCancel = true
	}
	r.adjust = func(c *sarama.Config) { // Sarama's defaults
		c.Consumer.Group = sarama.NewConfig().Consumer.Group
	}
	var seen tally
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	g := r.group("a")
	done := r.keepConsuming(ctx, g, seen.marking(0))
	r.start("b", seen.marking(0))
	time.Sleep(15 * time.Second)
	r.expect(&seen, append(r.produce(0, 3), r.produce(1, 3)...))
	r.networks[0].Cut()
	time.Sleep(outage)
	r.within(4500*time.Millisecond, "stopping", func() {
		if how != "Close" {
			cancel()
			<-done
		}
		_ = g.Close() // the brokers are down
		<-done
	})
}
