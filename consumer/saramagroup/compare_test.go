package saramagroup_test

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

var errBroken = errors.New("broken")

const (
	exited      = "cause kafka: ConsumeClaim goroutine exited"
	rebalancing = "cause kafka server: A rebalance for the group is in progress. Please re-join the group"
)

// takeTwo returns a ConsumeClaim function that reads two records, marks only
// the first, and returns.
func takeTwo(h *handler) func(session, claim) error {
	return func(s session, c claim) error {
		s.MarkMessage(h.take(c), "")
		h.take(c)
		return nil
	}
}

func twice(r *rig, h *handler) {
	g := r.group("a")
	r.consume(r.Context(), g, h)
	r.consume(r.Context(), g, h)
}

// A comparison uses one partition with 10 records. The handler must see the
// same calls with Sarama and with each mode of this package. The field named
// "but" lists the modes to leave out.
type comparison struct {
	config func(*sarama.Config)
	play   func(r *rig, h *handler)
	want   string
	but    []string
	more   int32 // number of additional, empty partitions
}

var comparisons = map[string]comparison{
	"a claim returns": {
		play: func(r *rig, h *handler) {
			h.consume, h.cleanup = takeTwo(h), h.noteCause
			twice(r, h)
			h.note("committed %d", r.committed())
		},
		want: "setup [0]; claim from -2; got 0; got 1; cleanup [0]; " + exited + "; returned <nil>; " +
			"setup [0]; claim from 1; got 1; got 2; cleanup [0]; " + exited + "; returned <nil>; committed 2",
	},
	"marks that are not committed": {
		config: func(c *sarama.Config) { c.Consumer.Offsets.AutoCommit.Enable = false },
		play: func(r *rig, h *handler) {
			h.consume = takeTwo(h)
			twice(r, h)
			h.note("committed %d", r.committed())
		},
		want: strings.Repeat("setup [0]; claim from -2; got 0; got 1; cleanup [0]; returned <nil>; ", 2) +
			"committed -1",
	},
	"a start that is not committed": {
		config: func(c *sarama.Config) { c.Consumer.Offsets.AutoCommit.Enable = false },
		play: func(r *rig, h *handler) {
			h.consume = func(_ session, c claim) error { h.take(c); return nil }
			h.setup = func(s session) error { h.setup = nil; s.MarkOffset(r.name, 0, 7, ""); return nil }
			twice(r, h)
		},
		want: "setup [0]; claim from 7; got 7; cleanup [0]; returned <nil>; " +
			"setup [0]; claim from -2; got 0; cleanup [0]; returned <nil>",
	},
	"a commit beside the session": {
		play: func(r *rig, h *handler) {
			h.consume = func(s session, c claim) error {
				h.take(c)
				return r.commitAs(s, 6)
			}
			twice(r, h)
		},
		want: "setup [0]; claim from -2; got 0; cleanup [0]; returned <nil>; " +
			"setup [0]; claim from 6; got 6; cleanup [0]; returned <nil>",
		but: []string{"consumer"}, // KIP-848 needs a newer OffsetCommit version than Sarama supports
	},
	"a reset in Setup": {
		play: func(r *rig, h *handler) {
			h.consume = func(s session, c claim) error { h.take(c); s.MarkOffset(r.name, 0, 9, ""); return nil }
			h.setup = func(s session) error { s.ResetOffset(r.name, 0, 3, ""); return nil }
			twice(r, h)
		},
		want: "setup [0]; claim from -2; got 0; cleanup [0]; returned <nil>; " +
			"setup [0]; claim from 3; got 3; cleanup [0]; returned <nil>",
	},
	"the newest offset": {
		config: func(c *sarama.Config) { c.Consumer.Offsets.Initial = sarama.OffsetNewest },
		play: func(r *rig, h *handler) {
			h.consume = func(_ session, c claim) error {
				r.produce(0, 1)
				h.take(c)
				h.note("end %d", c.HighWaterMarkOffset())
				return nil
			}
			r.consume(r.Context(), r.group("a"), h)
		},
		want: "setup [0]; claim from -1; got 10; end 11; cleanup [0]; returned <nil>",
	},
	"what real programs set": {
		config: func(c *sarama.Config) {
			c.Version = sarama.V2_1_0_0
			c.ChannelBufferSize = 1
			c.Consumer.MaxProcessingTime = time.Minute
			c.Consumer.Offsets.Retention, c.Consumer.Offsets.Retry.Max = time.Hour, 5
		},
		play: func(r *rig, h *handler) {
			h.consume = takeTwo(h)
			r.consume(r.Context(), r.group("a"), h)
		},
		want: "setup [0]; claim from -2; got 0; got 1; cleanup [0]; returned <nil>",
	},
	"Setup fails": {
		play: func(r *rig, h *handler) {
			h.setup = func(s session) error { s.MarkOffset(r.name, 0, 3, ""); return errBroken }
			twice(r, h)
			h.note("committed %d", r.committed())
		},
		want: strings.Repeat("setup [0]; cleanup [0]; returned broken; ", 2) + "committed 3",
	},
	"a claim and Cleanup fail": {
		play: func(r *rig, h *handler) {
			h.consume = func(session, claim) error { return errBroken }
			h.cleanup = func(session) error { return errors.New("untidy") }
			g := r.group("a")
			r.consume(r.Context(), g, h)
			h.note("%s", strings.ReplaceAll((<-g.Errors()).Error(), r.name, "orders"))
			h.note("closed %v", g.Close())
			_, open := <-g.Errors()
			h.note("open %v", open)
		},
		want: "setup [0]; claim from -2; cleanup [0]; returned untidy; " +
			"kafka: error while consuming orders/0: broken; closed untidy; open false",
	},
	"the context ends": {
		play: func(r *rig, h *handler) {
			type key struct{}
			ctx, cancel := context.WithCancelCause(context.WithValue(r.Context(), key{}, "value"))
			h.consume = func(s session, c claim) error {
				h.note("%v", s.Context().Value(key{}))
				s.MarkMessage(h.take(c), "")
				cancel(errBroken)
				return drain(c)
			}
			h.cleanup = func(s session) error { s.MarkOffset(r.name, 0, 5, ""); return h.noteCause(s) }
			g := r.group("a")
			r.consume(ctx, g, h)
			r.consume(ctx, g, h)
			h.consume, h.cleanup = func(session, claim) error { return nil }, nil
			r.consume(r.Context(), g, h)
		},
		want: "setup [0]; claim from -2; value; got 0; cleanup [0]; cause broken; returned <nil>; " +
			"returned context canceled; setup [0]; claim from 5; cleanup [0]; returned <nil>",
	},
	"Close": {
		play: func(r *rig, h *handler) {
			g, closed := r.group("a"), make(chan error, 1)
			h.consume = func(s session, c claim) error {
				s.MarkMessage(h.take(c), "")
				go func() { closed <- g.Close() }()
				return drain(c)
			}
			r.consume(r.Context(), g, h)
			h.note("closed %v, committed %d", <-closed, r.committed())
			r.consume(r.Context(), g, h)
		},
		want: "setup [0]; claim from -2; got 0; cleanup [0]; returned <nil>; closed <nil>, committed 1; " +
			"returned kafka: tried to use a consumer group that was closed",
	},
	"no topics": {
		play: func(r *rig, h *handler) { h.note("%v", r.group("a").Consume(r.Context(), nil, h)) },
		want: "no topics provided",
	},
	"a missing topic": {
		config: func(c *sarama.Config) { c.Metadata.AllowAutoTopicCreation, c.Metadata.Retry.Max = false, 1 },
		play: func(r *rig, h *handler) {
			err := r.group("a").Consume(r.Context(), []string{"missing"}, h)
			h.note("%v", errors.Is(err, sarama.ErrUnknownTopicOrPartition))
		},
		want: "true",
	},
	"other topics": {
		config: func(c *sarama.Config) { c.Consumer.Group.InstanceId = "one" },
		play: func(r *rig, h *handler) {
			h.consume, h.quiet = func(session, claim) error { return nil }, true
			g, second := r.group("a"), &handler{consume: h.consume}
			r.consume(r.Context(), g, h)
			r.create(r.T, r.name+"-new", 1)
			for !strings.Contains(second.String(), "setup [0 0]") {
				r.must(g.Consume(r.Context(), []string{r.name, r.name + "-new"}, second))
			}
		},
		want: "setup [0]; cleanup [0]; returned <nil>",
	},
	"a rebalance during Setup": {
		play: func(r *rig, h *handler) {
			h.setup = func(s session) error {
				r.loop(r.group("a"), &handler{})
				<-s.Context().Done()
				return h.noteCause(s)
			}
			g := r.group("b")
			r.consume(r.Context(), g, h)
			r.must(g.Close())
		},
		want: "setup [0]; " + rebalancing + "; cleanup [0]; returned <nil>",
		but:  []string{"consumer"}, // under KIP-848, the broker does not move the partition
	},
	"a partition leaves and comes back": {
		play: func(r *rig, h *handler) {
			h.consume = func(s session, c claim) error { s.MarkMessage(h.take(c), ""); return drain(c) }
			h.cleanup = h.noteCause
			r.loop(r.group("b"), h)
			r.await(h, "got", 1)
			other := &handler{}
			other.consume = func(s session, c claim) error { s.MarkMessage(other.take(c), ""); return drain(c) }
			leave := r.loop(r.group("a"), other)
			r.await(other, "got", 1)
			r.await(h, "setup []", 1)
			leave()
			r.await(h, "got", 2)
		},
		want: "setup [0]; claim from -2; got 0; cleanup [0]; " + rebalancing + "; setup []; cleanup []; " +
			rebalancing + "; setup [0]; claim from 2; got 2",
		but: []string{"consumer"},
	},
	"a pause outlasts the session": {
		play: func(r *rig, h *handler) {
			g := r.group("a")
			h.consume = func(session, claim) error { g.PauseAll(); return nil }
			r.consume(r.Context(), g, h)
			h.consume = func(_ session, c claim) error {
				select {
				case <-c.Messages():
					h.note("not paused")
				case <-time.After(300 * time.Millisecond):
				}
				g.Resume(map[string][]int32{r.name: {0}})
				h.take(c)
				return nil
			}
			r.consume(r.Context(), g, h)
		},
		want: "setup [0]; claim from -2; cleanup [0]; returned <nil>; " +
			"setup [0]; claim from -2; got 0; cleanup [0]; returned <nil>",
	},
	"a cooperative session": {
		config: func(c *sarama.Config) {
			c.Consumer.Group.Rebalance.GroupStrategies[0] = sarama.NewBalanceStrategyCooperativeSticky()
		},
		play: func(r *rig, h *handler) {
			h.quiet, h.consume = true, func(s session, c claim) error {
				h.note("begins")
				defer func() { h.note("ends, session %v", s.Context().Err()) }()
				return drain(c)
			}
			r.loop(r.group("a"), h)
			r.await(h, "begins", 2)
			other := &handler{}
			leave := r.loop(r.group("b"), other)
			r.await(other, "claim", 1)
			leave()
			r.await(h, "begins", 3)
		},
		more: 1,
		want: "setup [0 1]; begins; begins; ends, session <nil>; begins",
	},
	"offsets in a producer's transaction": {
		config: func(c *sarama.Config) { c.Consumer.Offsets.AutoCommit.Enable = false },
		play: func(r *rig, h *handler) {
			h.consume = func(_ session, c claim) error { return r.commitInTransaction(h.take(c)) }
			twice(r, h)
			h.note("committed %d", r.committed())
		},
		want: "setup [0]; claim from -2; got 0; cleanup [0]; returned <nil>; " +
			"setup [0]; claim from 1; got 1; cleanup [0]; returned <nil>; committed 2",
	},
	"a fenced member": {
		config: func(c *sarama.Config) { c.Consumer.Group.InstanceId = "one" },
		play: func(r *rig, h *handler) {
			g := r.group("a")
			h.consume = func(_ session, c claim) error { r.loop(r.group("b"), &handler{}); return drain(c) }
			h.cleanup = func(s session) error {
				h.note("%v", errors.Is(context.Cause(s.Context()), sarama.ErrFencedInstancedId))
				return nil
			}
			r.consume(r.Context(), g, h)
			h.note("%v", errors.Is(g.Consume(r.Context(), []string{r.name}, h), sarama.ErrFencedInstancedId))
			h.note("%v", errors.Is(<-g.Errors(), sarama.ErrFencedInstancedId))
		},
		want: "setup [0]; claim from -2; cleanup [0]; true; returned <nil>; true; true",
		but:  []string{"consumer"}, // under KIP-848, the new member fails instead of the old member
	},
}

func (r *rig) commitInTransaction(m *sarama.ConsumerMessage) error {
	conf := r.config()
	conf.Net.MaxOpenRequests = 1
	conf.Producer.Idempotent = true
	conf.Producer.RequiredAcks = sarama.WaitForAll
	conf.Producer.Return.Successes = false
	conf.Producer.Transaction.ID = r.name
	p, err := sarama.NewAsyncProducer(r.addrs, conf) // a SyncProducer cannot run on virtual time
	if err != nil {
		return err
	}
	defer p.Close()
	r.must(p.BeginTxn())
	p.Input() <- &sarama.ProducerMessage{Topic: r.name}
	r.must(p.AddMessageToTxn(m, r.name, nil))
	r.must(p.CommitTxn())
	// A real broker completes the transaction after it has responded.
	embeddedtest.Eventually(r.T, "the offset is stored", func() bool { return r.committed() == m.Offset+1 })
	return nil
}

// commitAs commits an offset with a session's member id and generation, as a
// transactional producer does.
func (r *rig) commitAs(s session, offset int64) error {
	client, err := sarama.NewClient(r.addrs, r.config())
	if err != nil {
		return err
	}
	defer client.Close()
	coordinator, err := client.Coordinator(r.name)
	if err != nil {
		return err
	}
	request := &sarama.OffsetCommitRequest{
		Version: 7, ConsumerGroup: r.name, ConsumerID: s.MemberID(), ConsumerGroupGeneration: s.GenerationID(),
	}
	request.AddBlockWithLeaderEpoch(r.name, 0, offset, -1, 0, "")
	_, err = coordinator.CommitOffset(request)
	return err
}

// compare plays each comparison on the cluster that run supplies.
func compare(t *testing.T, run func(t *testing.T, kind string, test func(*testing.T, cluster))) {
	all := maps.Clone(comparisons)
	for _, more := range []map[string]comparison{
		startComparisons, cancelComparisons, bufferComparisons, hangComparisons, clientComparisons,
		settingsComparisons, errorComparisons, sessionComparisons(),
	} {
		maps.Copy(all, more)
	}
	for name, test := range all {
		for kind, options := range kinds {
			if slices.Contains(test.but, kind) {
				continue
			}
			t.Run(name+"/"+kind, func(t *testing.T) {
				run(t, kind, func(t *testing.T, c cluster) {
					r, h := newRig(t, c, options, 1+test.more), &handler{}
					r.adjust = test.config
					r.produce(0, 10)
					test.play(r, h)
					if h.String() != test.want {
						t.Errorf("calls = %s\nwant    %s", h, test.want)
					}
				})
			})
		}
	}
}

func TestHandlersSeeTheSame(t *testing.T) {
	shared := embeddedCluster(t)
	compare(t, func(t *testing.T, kind string, test func(*testing.T, cluster)) {
		if kind == "sarama" { // Sarama's own group needs real time
			t.Parallel()
			test(t, shared)
			return
		}
		embeddedtest.Virtual(t, func(t *testing.T) { test(t, embeddedCluster(t)) })
	})
}
