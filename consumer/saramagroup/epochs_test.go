package saramagroup_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/fakecluster"
	"github.com/assignkit/assignkit/strategy"
)

const noEpoch = -1

// produceTwoEpochs writes the offsets 0 to 9 in leader epoch 0, and 10 to 19 in
// epoch 1.
func (r *simulation) produceTwoEpochs() {
	r.produce(0, 10)
	r.fake.Elect(r.at(0), 1)
	r.produce(0, 10)
}

func (r *simulation) setCommit(offset int64, epoch int32) {
	r.fake.SetCommittedEpoch(r.name, r.at(0), fakecluster.Offset{Offset: offset, Epoch: epoch}, "")
}

func (r *simulation) expectCommit(offset int64, epoch int32) {
	r.Helper()
	r.equal("offset and epoch", r.fake.Committed(r.name, r.at(0)), fakecluster.Offset{Offset: offset, Epoch: epoch})
}

// readThen returns a handler that calls f after the record at offset 19.
func readThen(f func(session)) *handler {
	h := &handler{}
	h.consume = func(s session, c claim) error {
		for m := range c.Messages() {
			if m.Offset == 19 {
				f(s)
				h.note("done")
			}
		}
		return nil
	}
	return h
}

// waysToCommit each commit offset 15 once the member is closed.
var waysToCommit = map[string]func(r *simulation) *handler{
	"mark": func(r *simulation) *handler {
		return readThen(func(s session) { s.MarkOffset(r.name, 0, 15, "") })
	},
	"Commit": func(r *simulation) *handler {
		r.adjust = func(c *sarama.Config) { c.Consumer.Offsets.AutoCommit.Enable = false }
		return readThen(func(s session) {
			s.MarkOffset(r.name, 0, 15, "")
			s.Commit()
		})
	},
	"ResetOffset": func(r *simulation) *handler {
		return readThen(func(s session) {
			s.MarkOffset(r.name, 0, 20, "")
			s.Commit()
			s.ResetOffset(r.name, 0, 15, "")
		})
	},
	"callback": func(r *simulation) *handler {
		r.options.Callbacks = callbacks.Funcs{OnRevoke: func(ctx context.Context, v *callbacks.Revocation) error {
			return v.Commit(ctx, map[strategy.TopicPartition]callbacks.Offset{r.at(0): {Offset: 15}})
		}}
		return readThen(func(session) {})
	},
}

// Sarama repeats the epoch of the commit that it found, so a commit has none.
func TestACommitHasNoEpoch(t *testing.T) {
	tests := map[string]struct{ found fakecluster.Offset }{
		"no commit": {fakecluster.Offset{Offset: -1}},
		"no epoch":  {fakecluster.Offset{Offset: 5, Epoch: noEpoch}},
		"an epoch":  {fakecluster.Offset{Offset: 12, Epoch: 1}},
	}
	for name, test := range tests {
		for way, newHandler := range waysToCommit {
			t.Run(name+"/"+way, func(t *testing.T) {
				inEveryMode(t, 1, func(r *simulation) {
					r.produceTwoEpochs()
					if test.found.Offset >= 0 {
						r.setCommit(test.found.Offset, test.found.Epoch)
					}

					h := newHandler(r)
					g := r.start("a", h)
					r.await(h, "done", 1)
					r.must(g.Close())

					r.expectCommit(15, noEpoch)
				})
			})
		}
	}
}

// storeStart runs a member that starts at the latest records. It commits a record
// of partition 1, after which it stores the start of partition 0.
func (r *simulation) storeStart(h *handler) sarama.ConsumerGroup {
	r.adjust = func(c *sarama.Config) {
		c.Consumer.Offsets.Initial = sarama.OffsetNewest
		c.Consumer.Offsets.AutoCommit.Interval = time.Second
	}
	g := r.start("a", h)
	r.await(h, "claim", 2)

	r.produce(1, 1)
	embeddedtest.Eventually(r, "the start is stored", func() bool { return r.committed() >= 0 })
	return g
}

func TestAStoredStartHasNoEpoch(t *testing.T) {
	latest := callbacks.Start{From: callbacks.FromLatest}
	tests := map[string]func(*simulation){
		"Initial": func(*simulation) {},
		"SetStart": func(r *simulation) {
			r.options.Callbacks = callbacks.Funcs{OnAssign: func(_ context.Context, a *callbacks.Assignment) error {
				return a.SetStart(r.at(0), latest)
			}}
		},
	}
	for name, prepare := range tests {
		t.Run(name, func(t *testing.T) {
			inEveryMode(t, 2, func(r *simulation) {
				r.produceTwoEpochs()
				prepare(r)

				var seen tally
				g := r.storeStart(seen.marking(0))
				r.expectCommit(20, noEpoch)

				r.must(g.Close())
				r.expectCommit(20, noEpoch)
			})
		})
	}
}

// Sarama takes a stored start for a commit, and repeats its epoch too.
func TestACommitAfterAStoredStartWithAnEpoch(t *testing.T) {
	inEveryMode(t, 1, func(r *simulation) {
		r.produceTwoEpochs()
		r.fake.SetCommittedEpoch(r.name, r.at(0), fakecluster.Offset{Offset: 5}, "assignkit:first-added=1")

		h := waysToCommit["mark"](r)
		g := r.start("a", h)
		r.await(h, "done", 1)
		r.must(g.Close())

		r.expectCommit(15, noEpoch)
	})
}

// After a rollback, Sarama would repeat the epoch of a quiet partition too.
func TestAQuietPartitionsEpochIsCleared(t *testing.T) {
	for _, runs := range []time.Duration{time.Second, 5 * time.Minute} {
		t.Run(runs.String(), func(t *testing.T) {
			inEveryMode(t, 1, func(r *simulation) {
				r.produceTwoEpochs()
				r.setCommit(20, 1)

				h := &handler{}
				g := r.start("a", h)
				r.await(h, "claim", 1)
				time.Sleep(runs)
				r.must(g.Close())

				r.expectCommit(20, noEpoch)
			})
		})
	}
}

func TestAFalseEpochRepeatsNoRecord(t *testing.T) {
	inEveryMode(t, 1, func(r *simulation) {
		r.produceTwoEpochs()
		r.setCommit(20, 0)

		var seen tally
		r.start("a", seen.marking(0))
		r.expectOnce(&seen, r.produce(0, 5))
	})
}

// The member has read no record, and the stored start has no epoch.
func TestATruncationBelowAStoredStartLosesNoRecord(t *testing.T) {
	for _, rebalances := range []bool{false, true} {
		t.Run(fmt.Sprint("rebalance ", rebalances), func(t *testing.T) {
			inEveryMode(t, 2, func(r *simulation) {
				r.produce(0, 50)
				var seen tally
				r.storeStart(seen.marking(0))

				if rebalances {
					r.joinOnAnotherTopic()
				}

				r.expect(&seen, r.fake.ElectUnclean(r.at(0), 1, 10, 60))
			})
		})
	}
}

// joinOnAnotherTopic causes a rebalance that moves no partition.
func (r *simulation) joinOnAnotherTopic() {
	r.fake.CreateTopic("other", 1)
	h := &handler{consume: func(session, claim) error { return nil }}
	g := r.group("b")
	r.must(g.Consume(r.Context(), []string{"other"}, h))
	r.must(g.Close())
	time.Sleep(10 * time.Second)
}
