package saramagroup_test

import (
	"context"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/consumer/saramagroup"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/fakecluster"
	"github.com/assignkit/assignkit/internal/testkit/faultnet"
)

func fromNewest(c *sarama.Config) { c.Consumer.Offsets.Initial = sarama.OffsetNewest }

func returnAtOnce(session, claim) error { return nil }

// takeOne returns a ConsumeClaim function that reads one record.
func takeOne(h *handler) func(session, claim) error {
	return func(_ session, c claim) error {
		h.take(c)
		return nil
	}
}

// resetInSetup returns a Setup function that resets the offset of partition 0.
func (r *rig) resetInSetup(offset int64) func(session) error {
	return func(s session) error {
		s.ResetOffset(r.name, 0, offset, "")
		return nil
	}
}

// commitEarlier commits an offset of partition 0 as a member that then leaves.
func (r *rig) commitEarlier(offset int64) {
	g := r.group("earlier")
	r.consume(r.Context(), g, &handler{setup: func(s session) error {
		s.MarkOffset(r.name, 0, offset, "")
		return errBroken // no claim may find the offset out of range
	}})
	r.must(g.Close())
	r.equal("the earlier commit", r.committed(), offset)
}

// delay adds a latency of 20 ms. It spares the requests of Sarama's client,
// which holds a mutex meanwhile and would stop virtual time.
func delay(x *faultnet.Exchange) {
	key := kmsg.Key(x.Request.Key())
	if key != kmsg.ApiVersions && key != kmsg.Metadata {
		x.Wait(20 * time.Millisecond)
	}
}

var startComparisons = map[string]comparison{
	"the newest offset with latency": {
		config: func(c *sarama.Config) {
			fromNewest(c)
			faultnet.Through(c).SetEdit(delay)
		},
		play: func(r *rig, h *handler) {
			h.consume = func(_ session, c claim) error {
				r.produce(0, 1)
				h.take(c)
				return nil
			}
			r.consume(r.Context(), r.group("a"), h)
		},
		want: "setup [0]; claim from -1; got 10; cleanup [0]; returned <nil>",
	},
	"Setup replaces a commit that is out of range": {
		config: fromNewest,
		play: func(r *rig, h *handler) {
			r.commitEarlier(50)
			h.setup = r.resetInSetup(3)
			h.consume = takeOne(h)
			g := r.group("a")
			r.consume(r.Context(), g, h)
			h.note("closed %v, committed %d", g.Close(), r.committed())
		},
		want: "setup [0]; claim from 3; got 3; cleanup [0]; returned <nil>; closed <nil>, committed 3",
	},
	"Setup replaces a commit of deleted records": {
		config: fromNewest,
		play: func(r *rig, h *handler) {
			r.commitEarlier(2)
			r.must(r.admin().DeleteRecords(r.name, map[int32]int64{0: 5}))
			h.setup = func(s session) error {
				time.Sleep(200 * time.Millisecond) // a fetch finds the commit out of range
				s.MarkOffset(r.name, 0, 7, "")
				return nil
			}
			h.consume = takeOne(h)
			r.consume(r.Context(), r.group("a"), h)
		},
		want: "setup [0]; claim from 7; got 7; cleanup [0]; returned <nil>",
	},
	"a quiet partition without a commit": {
		config: fromNewest,
		play: func(r *rig, h *handler) {
			for range 5 { // young records would make it look added
				old := &sarama.ProducerMessage{Topic: r.name, Partition: 1, Timestamp: time.Now().Add(-2 * time.Hour)}
				embeddedtest.Send(r, r.addrs, r.config(), old)
			}
			r.commitEarlier(10)
			h.quiet = true
			h.consume = func(_ session, c claim) error {
				if c.Partition() == 0 {
					return drain(c)
				}
				h.note("from %d", c.InitialOffset())
				r.produce(1, 1)
				h.take(c)
				return nil
			}
			r.consume(r.Context(), r.group("a"), h)
		},
		more: 1,
		want: "setup [0 1]; from -1; got 5; cleanup [0 1]; returned <nil>",
	},
}

func TestAnAddedPartitionStartsAtItsBeginning(t *testing.T) {
	inEveryMode(t, 1, func(r *simulation) {
		r.adjust = fromNewest
		r.produce(0, 5)
		var seen tally
		h := seen.marking(0)
		r.start("a", h)
		r.await(h, "claim", 1)
		r.fake.AddPartitions(r.name, 1)
		r.expectOnce(&seen, r.produce(1, 5))
	})
}

// notMarking returns a handler that marks no record.
func (t *tally) notMarking() *handler {
	return &handler{consume: func(_ session, c claim) error {
		for m := range c.Messages() {
			t.add(m)
		}
		return nil
	}}
}

func TestRecordsBetweenSessionsWithoutACommit(t *testing.T) {
	inEveryMode(t, 1, func(r *simulation) {
		r.adjust = fromNewest
		r.produce(0, 5)
		var seen tally
		g := r.group("a")
		r.consume(r.Context(), g, &handler{consume: returnAtOnce})
		for range 3 {
			ids := append(seen.sorted(), r.produce(0, 3)...)
			ctx, cancel := context.WithCancel(r.Context())
			done := r.keepConsuming(ctx, g, seen.notMarking())
			r.expectOnce(&seen, ids)
			cancel()
			<-done
		}
		r.equal("commit", r.committed(), -1)
	})
}

func TestRecordsDuringARebalanceWithoutACommit(t *testing.T) {
	inEveryMode(t, 2, func(r *simulation) {
		r.adjust = fromNewest
		r.produce(0, 5)
		var seen tally
		h := seen.notMarking()
		written := make(chan struct{})
		h.cleanup = func(session) error {
			<-written
			return nil
		}
		g := r.start("a", h).(saramagroup.Group)
		r.await(h, "claim", 2)
		ids := append(r.produce(0, 3), r.produce(1, 3)...)
		r.expect(&seen, ids)
		r.start("b", &handler{})
		r.await(h, "cleanup", 1)
		between := [][]fakecluster.RecordID{r.produce(0, 3), r.produce(1, 3)}
		close(written)
		r.await(h, "claim", 3)
		kept := g.Stats().Owned[0].Partitions[0] // under KIP-848, it may be either
		r.expectOnce(&seen, append(ids, between[kept]...))
	})
}
