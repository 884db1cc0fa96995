package saramagroup_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/faultnet"
	"github.com/assignkit/assignkit/internal/testkit/tune"
)

// A faultyRig is a rig on virtual time, whose members' requests pass an editor.
type faultyRig struct {
	*rig
	proxy *faultnet.Proxy
}

// withFaults runs a test for each mode of this package, with Sarama's defaults
// for retries.
func withFaults(t *testing.T, adjust func(*sarama.Config), test func(faultyRig)) {
	for kind, options := range kinds {
		if options == nil {
			continue
		}
		embeddedtest.RunVirtual(t, kind, func(t *testing.T) {
			proxy := faultnet.New(embeddedtest.Dialer{}.DialContext)
			r := faultyRig{newRig(t, embeddedCluster(t), new(*options), 1), proxy}
			r.adjust = func(c *sarama.Config) {
				c.Net.Proxy.Enable, c.Net.Proxy.Dialer = true, r.proxy
				c.Consumer.Group.Rebalance.Retry = sarama.NewConfig().Consumer.Group.Rebalance.Retry
				c.Metadata.Retry = sarama.NewConfig().Metadata.Retry
				if adjust != nil {
					adjust(c)
				}
			}
			test(r)
		})
	}
}

// refuse injects a fault into all requests of its kind for some time.
func (r faultyRig) refuse(f seededFault, d time.Duration) {
	end := time.Now().Add(d)
	r.proxy.SetEdit(func(x *faultnet.Exchange) {
		if kmsg.Key(x.Request.Key()) == f.key && time.Now().Before(end) {
			f.inject(x)
		}
	})
}

// On a new cluster, Sarama tries for 80 s.
func TestConsumeOutlastsAnUnavailableCoordinator(t *testing.T) {
	unavailable := seededFault{key: kmsg.FindCoordinator, code: sarama.ErrConsumerCoordinatorNotAvailable}
	for outage, want := range map[time.Duration]error{79 * time.Second: nil, time.Hour: unavailable.code} {
		withFaults(t, fromNewest, func(r faultyRig) {
			r.refuse(unavailable, outage)
			began := time.Now()
			err := r.group("a").Consume(r.Context(), []string{r.name}, &handler{consume: returnAtOnce})
			if took := time.Since(began); !errors.Is(err, want) || took > 90*time.Second {
				r.Errorf("an outage of %v: Consume = %v after %v, want %v within 90 s", outage, err, took, want)
			}
		})
	}
}

// Sarama meets a coordinator that is loading in JoinGroup, and tries for 8 s.
func TestConsumeOutlastsALoadingCoordinator(t *testing.T) {
	withFaults(t, fromNewest, func(r faultyRig) {
		end := time.Now().Add(7900 * time.Millisecond)
		r.proxy.SetEdit(func(x *faultnet.Exchange) {
			key := kmsg.Key(x.Request.Key())
			if (key == kmsg.JoinGroup || key == kmsg.OffsetFetch) && time.Now().Before(end) {
				seededFault{key: key, code: sarama.ErrNotCoordinatorForConsumer}.inject(x)
			}
		})
		r.must(r.group("a").Consume(r.Context(), []string{r.name}, &handler{consume: returnAtOnce}))
	})
}

func TestAttemptsCountWithoutABackoff(t *testing.T) {
	noBackoff := func(c *sarama.Config) { c.Consumer.Group.Rebalance.Retry.Backoff = 0 }
	withFaults(t, noBackoff, func(r faultyRig) {
		var joins atomic.Int32
		r.proxy.SetEdit(func(x *faultnet.Exchange) {
			if x.Request.Key() == kmsg.JoinGroup.Int16() && joins.Add(1) <= 4 {
				seededFault{key: kmsg.JoinGroup, code: sarama.ErrOffsetsLoadInProgress}.inject(x)
			}
		})
		r.must(r.group("a").Consume(r.Context(), []string{r.name}, &handler{consume: returnAtOnce}))
	})
}

func TestOnlyAMissingLeaderIsReported(t *testing.T) {
	withFaults(t, nil, func(r faultyRig) {
		g, h := r.group("a"), &handler{}
		r.loop(g, h)
		r.await(h, "claim", 1)
		notLeader := seededFault{key: kmsg.Fetch, code: sarama.ErrNotLeaderForPartition}
		r.refuse(notLeader, time.Minute)
		time.Sleep(time.Second)
		r.produce(0, 1) // a response lists only partitions with news
		time.Sleep(20 * time.Second)
		r.equal("errors while metadata names a leader", len(g.Errors()), 0)
		r.proxy.SetEdit(func(x *faultnet.Exchange) {
			switch x.Request.Key() {
			case kmsg.Fetch.Int16():
				notLeader.inject(x)
			case kmsg.Metadata.Int16():
				for _, topic := range x.Forward().(*kmsg.MetadataResponse).Topics {
					topic.Partitions[0].Leader = -1
					topic.Partitions[0].ErrorCode = int16(sarama.ErrLeaderNotAvailable)
				}
			}
		})
		h.noteError(g, sarama.ErrLeaderNotAvailable)
		r.await(h, "reported", 1)
		r.proxy.SetEdit(nil)
	})
}

func TestAnErrorAfterARoutineOneIsReported(t *testing.T) {
	withFaults(t, nil, func(r faultyRig) {
		g, h := r.group("a"), &handler{}
		r.produce(0, 1)
		r.refuse(seededFault{key: kmsg.Fetch, code: sarama.ErrNotLeaderForPartition}, time.Minute)
		r.loop(g, h)
		time.Sleep(10 * time.Second)
		r.refuse(seededFault{key: kmsg.Fetch, code: sarama.ErrTopicAuthorizationFailed}, time.Minute)
		h.noteError(g, sarama.ErrTopicAuthorizationFailed)
		r.await(h, "reported", 1)
	})
}

func TestCancellationDuringAHungRequest(t *testing.T) {
	for key, limit := range map[kmsg.Key]time.Duration{kmsg.Metadata: 0, kmsg.SyncGroup: 30 * time.Second} {
		withFaults(t, nil, func(r faultyRig) {
			if key == kmsg.SyncGroup && r.options.GroupProtocol != "" {
				return
			}
			g := r.group("a")
			ctx, cancel := context.WithCancel(r.Context())
			defer cancel()
			r.proxy.SetEdit(func(x *faultnet.Exchange) {
				if kmsg.Key(x.Request.Key()) == key {
					cancel()
					<-x.Closed()
				}
			})
			began := time.Now()
			err := g.Consume(ctx, []string{r.name}, &handler{})
			if took := time.Since(began); !errors.Is(err, context.Canceled) || took > limit+5*time.Second {
				r.Errorf("%s hangs: Consume = %v after %v, want the context's error", key.Name(), err, took)
			}
			r.proxy.SetEdit(nil)
			r.proxy.Disconnect()
		})
	}
}

// markedOne starts a member, and waits until it has marked a record.
func (r faultyRig) markedOne() sarama.ConsumerGroup {
	r.produce(0, 1)
	g, h := r.group("a"), &handler{}
	h.consume = func(s session, c claim) error {
		s.MarkMessage(h.take(c), "")
		h.note("marked")
		return drain(c)
	}
	go func() { _ = g.Consume(r.Context(), []string{r.name}, h) }()
	r.await(h, "marked", 1)
	return g
}

// Sarama makes each attempt once, and then leaves.
func TestCloseWithUnansweredCommits(t *testing.T) {
	const readTimeout = 2 * time.Second
	for _, c := range []struct {
		retries int
		latency time.Duration
	}{{0, 0}, {1, 0}, {3, 0}, {1, 50 * time.Millisecond}, {3, 50 * time.Millisecond}, {3, 150 * time.Millisecond}} {
		retries, latency := c.retries, c.latency
		adjust := func(c *sarama.Config) { c.Net.ReadTimeout, c.Consumer.Offsets.Retry.Max = readTimeout, retries }
		withFaults(t, adjust, func(r faultyRig) {
			g := r.markedOne()
			r.proxy.SetEdit(func(x *faultnet.Exchange) {
				x.Wait(latency)
				if x.Request.Key() == kmsg.OffsetCommit.Int16() {
					<-x.Closed()
				}
			})
			began := time.Now()
			err := g.Close()
			limit := time.Duration(retries+1)*(readTimeout+250*time.Millisecond+3*latency) + time.Second + 10*latency
			if took := time.Since(began); took > limit || err != nil {
				r.Errorf("%+v: Close = %v after %v, want nil within %v", c, err, took, limit)
			}
			r.proxy.SetEdit(nil)
			groups, err := r.admin().DescribeConsumerGroups([]string{r.name})
			r.must(err)
			r.equal("members after Close", len(groups[0].Members), 0)
		})
	}
}

func TestCloseCommitsDespiteAShortRebalanceTimeout(t *testing.T) {
	adjust := func(c *sarama.Config) {
		c.Consumer.Group.Rebalance.Timeout, c.Consumer.Group.Heartbeat.Interval = 100*time.Millisecond, 3*time.Second
	}
	withFaults(t, adjust, func(r faultyRig) {
		g := r.markedOne()
		r.proxy.SetEdit(func(x *faultnet.Exchange) { x.Wait(50 * time.Millisecond) })
		r.must(g.Close())
		r.equal("the commit", r.committed(), 1)
	})
}

func TestSmallFetchesBoundTheReadAhead(t *testing.T) {
	tune.Slow(t)
	const fetchSize = 64 << 10
	adjust := func(c *sarama.Config) { c.Consumer.Fetch.Default, c.ChannelBufferSize = fetchSize, 1 }
	withFaults(t, adjust, func(r faultyRig) {
		for range 100 {
			record := &sarama.ProducerMessage{Topic: r.name, Value: make(sarama.ByteEncoder, 10<<10)}
			embeddedtest.Send(r, r.addrs, r.config(), record)
		}
		h := &handler{consume: func(s session, _ claim) error {
			<-s.Context().Done()
			return nil
		}}
		r.loop(r.group("a"), h)
		r.await(h, "claim", 1)
		time.Sleep(5 * time.Second)
		if got := r.proxy.Bytes(r.addrs[0]); got > 5*fetchSize/2 {
			r.Errorf("bytes read = %d, want at most two fetches of %d", got, fetchSize)
		}
	})
}

func TestResetToTheOffsetThatOnAssignReplaced(t *testing.T) {
	withFaults(t, nil, func(r faultyRig) {
		r.produce(0, 60)
		r.commitEarlier(10)
		r.options.Callbacks = callbacks.Funcs{OnAssign: func(_ context.Context, a *callbacks.Assignment) (err error) {
			for p := range callbacks.Each(a.Added) {
				err = a.SetStart(p, callbacks.Start{From: callbacks.FromOffset, Offset: 50})
			}
			return err
		}}
		g, h := r.group("a"), &handler{}
		h.consume = func(s session, c claim) error {
			h.take(c)
			s.ResetOffset(r.name, 0, 10, "")
			return nil
		}
		r.consume(r.Context(), g, h)
		r.consume(r.Context(), g, h)
		r.equal("calls", h.String(), "setup [0]; claim from 50; got 50; cleanup [0]; returned <nil>; "+
			"setup [0]; claim from 10; got 10; cleanup [0]; returned <nil>")
	})
}

// The times are Sarama's: six lookups of four attempts, and five backoffs.
func TestDenialArrivesNoLaterThanWithSarama(t *testing.T) {
	denied := seededFault{key: kmsg.FindCoordinator, code: sarama.ErrGroupAuthorizationFailed}
	for _, backoff := range []time.Duration{0, 100 * time.Millisecond, 2 * time.Second} {
		adjust := func(c *sarama.Config) {
			c.Consumer.Group.Rebalance.Retry.Backoff = backoff
			c.Metadata.Retry.Backoff = backoff / 8
		}
		withFaults(t, adjust, func(r faultyRig) {
			r.refuse(denied, time.Hour)
			began := time.Now()
			err := r.group("a").Consume(r.Context(), []string{r.name}, &handler{})
			limit := 6*3*backoff/8 + 5*backoff
			if took := time.Since(began); !errors.Is(err, denied.code) || took > limit {
				r.Errorf("Consume = %v after %v, want %v within %v", err, took, denied.code, limit)
			}
		})
	}
}

// Sarama's Commit makes one attempt.
func TestCloseDuringAnUnansweredCommitOfTheHandler(t *testing.T) {
	const readTimeout = 2 * time.Second
	adjust := func(c *sarama.Config) {
		c.Net.ReadTimeout = readTimeout
		c.Consumer.Offsets.AutoCommit.Enable = false
	}
	withFaults(t, adjust, func(r faultyRig) {
		r.produce(0, 1)
		g, h := r.group("a"), &handler{}
		h.consume = func(s session, c claim) error {
			s.MarkMessage(h.take(c), "")
			r.proxy.SetEdit(func(x *faultnet.Exchange) {
				if x.Request.Key() == kmsg.OffsetCommit.Int16() {
					<-x.Closed()
				}
			})
			h.note("commits")
			s.Commit()
			return drain(c)
		}
		go func() { _ = g.Consume(r.Context(), []string{r.name}, h) }()
		r.await(h, "commits", 1)
		began := time.Now()
		_ = g.Close() // may return the commit's error
		limit := readTimeout + time.Second
		if took := time.Since(began); took > limit {
			r.Errorf("Close took %v, want at most %v", took, limit)
		}
		r.proxy.SetEdit(nil)
	})
}
