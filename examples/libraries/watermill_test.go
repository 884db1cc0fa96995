//go:build kafka

package libraries

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/IBM/sarama"
	"github.com/ThreeDotsLabs/watermill"
	"github.com/ThreeDotsLabs/watermill-kafka/v3/pkg/kafka"
	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/saramawrap"
	"github.com/assignkit/assignkit/internal/testkit/poll"
	"github.com/assignkit/assignkit/strategies/rules"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// A service is one process with a Watermill subscriber.
type service struct {
	assignor    strategy.Assignor
	topics      []string // the default is the group's first
	state       callbacks.Callbacks
	unmarshaler kafka.Unmarshaler
	tracer      kafka.SaramaTracer
	handle      func(*message.Message)
}

func (g *group) subscribe(name string, s service) (stop func()) {
	options := saramawrap.Options{
		Assignors: []strategy.Assignor{s.assignor}, Callbacks: g.recorder(), Logger: g.logger(),
	}
	if s.state != nil {
		options.Callbacks = callbacks.Chain(options.Callbacks, s.state)
	}
	if s.unmarshaler == nil {
		s.unmarshaler = kafka.DefaultMarshaler{}
	}
	if s.topics == nil {
		s.topics = []string{g.name}
	}

	subscriber, closeAll, err := NewSubscriber(options, &Gate{}, kafka.SubscriberConfig{
		Brokers: g.cluster.Addrs(), ConsumerGroup: g.name, Unmarshaler: s.unmarshaler, Tracer: s.tracer,
		OverwriteSaramaConfig: quicken(kafka.DefaultSaramaSubscriberConfig(), name),
	}, watermill.NopLogger{})
	g.must(err)

	var reading sync.WaitGroup
	stop = sync.OnceFunc(func() {
		g.must(closeAll())
		reading.Wait()
	})
	g.Cleanup(stop)

	for _, topic := range s.topics {
		messages, err := subscriber.Subscribe(context.Background(), topic)
		g.must(err)
		reading.Go(func() {
			for m := range messages {
				if s.handle != nil {
					s.handle(m)
				}
				m.Ack()
			}
		})
	}
	return stop
}

// A tally is a partition's count of records, and the offset of the next one.
type tally struct{ count, next int64 }

// counting returns a service that counts in memory, and saves in OnRevoke. The
// group's lock guards the store and the tallies.
func (g *group) counting(store map[int32]tally, handled map[[2]int64]bool) service {
	state := &callbacks.PartitionState[*tally]{
		Load: func(_ context.Context, a *callbacks.Assignment, p strategy.TopicPartition) (*tally, error) {
			g.mu.Lock()
			defer g.mu.Unlock()
			t, saved := store[p.Partition]
			if !saved {
				t.next = a.Committed[p].Offset
				store[p.Partition] = t
			}
			return &t, a.SetStart(p, callbacks.Start{From: callbacks.FromOffset, Offset: t.next})
		},
		Save: func(_ context.Context, _ *callbacks.Revocation, p strategy.TopicPartition, t *tally) error {
			g.mu.Lock()
			defer g.mu.Unlock()
			store[p.Partition] = *t
			return nil
		},
	}

	count := func(m *message.Message) {
		partition, _ := kafka.MessagePartitionFromCtx(m.Context())
		offset, _ := kafka.MessagePartitionOffsetFromCtx(m.Context())
		t, ok := state.Get(strategy.TopicPartition{Topic: g.name, Partition: partition})
		if !ok {
			g.Errorf("partition %d delivers a record without state, want it between the callbacks", partition)
			return
		}

		g.mu.Lock()
		defer g.mu.Unlock()
		*t = tally{count: t.count + 1, next: offset + 1}
		handled[[2]int64{int64(partition), offset}] = true
	}
	return service{assignor: modulo, state: state, handle: count}
}

// Each join and leave begins while records wait.
func watermillStateCountsEveryRecord(g *group) {
	g.cluster.Client().Create(g, g.name, 6)
	store := map[int32]tally{}
	handled := map[[2]int64]bool{}

	var stops []func()
	for step, name := range []string{"c", "b", "a", "", ""} {
		g.produce(6, 2)
		if name != "" {
			stops = append(stops, g.subscribe(name, g.counting(store, handled)))
		} else {
			stops[0]()
			stops = stops[1:]
		}
		g.settle(len(stops), 6)
		g.await("every record is handled", func() bool { return len(handled) == 12*(step+1) })
	}
	stops[0]()

	var total int64
	for _, t := range store {
		total += t.count
	}
	if total != 60 {
		g.Errorf("the saved state counts %d records, want 60", total)
	}
}

// The handler counts a record, and notes its offset only after Close has begun.
func routerCloseSavesWholeState(g *group) {
	g.cluster.Client().Create(g, g.name, 1)
	g.produce(1, 1)
	var current tally
	saved := make(chan tally, 1)
	options := saramawrap.Options{Logger: g.logger(), Callbacks: callbacks.Funcs{
		OnRevoke: func(context.Context, *callbacks.Revocation) error {
			g.mu.Lock()
			defer g.mu.Unlock()
			saved <- current
			return nil
		},
	}}

	gate := &Gate{}
	subscriber, stop, err := NewSubscriber(options, gate, kafka.SubscriberConfig{
		Brokers: g.cluster.Addrs(), ConsumerGroup: g.name, Unmarshaler: kafka.DefaultMarshaler{},
		OverwriteSaramaConfig: quicken(kafka.DefaultSaramaSubscriberConfig(), "a"),
	}, watermill.NopLogger{})
	g.must(err)
	router, err := message.NewRouter(message.RouterConfig{}, watermill.NopLogger{})
	g.must(err)

	update := func(t tally) {
		g.mu.Lock()
		defer g.mu.Unlock()
		current = t
	}
	router.AddConsumerHandler("count", g.name, subscriber, func(m *message.Message) error {
		update(tally{count: 1})
		<-m.Context().Done()
		// Without the gate, OnRevoke runs now. With it, this wait times out.
		poll.Within(time.Second, 10*time.Millisecond, func() bool { return len(saved) > 0 })
		update(tally{count: 1, next: 1})
		return nil
	}).AddMiddleware(gate.Middleware)
	go router.Run(g.Context())
	g.await("the handler runs", func() bool { return current.count == 1 })

	g.must(router.Close())

	if got, want := <-saved, (tally{count: 1, next: 1}); got != want {
		g.Errorf("the saved state = %+v, want %+v", got, want)
	}
	g.must(stop())
}

// A refuser decodes no record. The group's lock guards its count.
type refuser struct {
	group *group
	calls *int
}

func (r refuser) Unmarshal(*sarama.ConsumerMessage) (*message.Message, error) {
	r.group.mu.Lock()
	defer r.group.mu.Unlock()
	*r.calls++
	return nil, errors.New("unknown format")
}

// Watermill ends its session at each such record, and joins again.
func undecodedRecordRebalancesNothing(g *group) {
	g.cluster.Client().Create(g, g.name, 2)
	g.subscribe("leader", service{assignor: modulo})
	g.settle(1, 2)
	failures := 0
	g.subscribe("follower", service{assignor: modulo, unmarshaler: refuser{g, &failures}})
	before := g.settle(2, 2)

	g.produce(2, 1)
	g.await("the follower fails ten times", func() bool { return failures >= 10 })

	for p, now := range g.settle(2, 2) {
		if now != before[p] {
			g.Errorf("the owner of %v = %+v, want still %+v", p, now, before[p])
		}
	}
}

// A subscriber has a member for each call of Subscribe.
func thirdSubscriberMovesTheMinimum(g *group, topics ...string) {
	distinct := slices.Compact(slices.Clone(topics))
	for _, topic := range distinct {
		g.cluster.Client().Create(g, topic, int32(24/len(distinct)))
	}
	s := service{assignor: strategy.Cooperative(sticky.Assignor{}), topics: topics}
	g.subscribe("c", s)
	g.settle(2, 24)
	g.subscribe("b", s)
	before := g.settle(4, 24)

	g.subscribe("a", s)

	moves := 0
	for p, now := range g.settle(6, 24) {
		if now.member != before[p].member {
			moves++
		}
	}
	if moves != 8 {
		g.Errorf("%d of 24 partitions moved, want 8", moves)
	}
}

// Watermill's handler waits only for its records, here through a tracer.
func editAppliesWithoutRecords(g *group) {
	g.cluster.Client().Create(g, g.name, 2)
	path := filepath.Join(g.TempDir(), "policy.yaml")
	pin := func(member string) {
		policy := "name: pinned\neligible: member.id startsWith '" + member + "' || group.members == 1\n"
		g.must(os.WriteFile(path+".new", []byte(policy), 0o600))
		g.must(os.Rename(path+".new", path))
	}
	ownsAll := func(member string) func() bool {
		return func() bool {
			first := g.owners[strategy.TopicPartition{Topic: g.name}]
			return len(g.owners) == 2 && first.generation > 1 && strings.HasPrefix(first.member, member)
		}
	}

	pin("a")
	for _, name := range []string{"a", "b"} {
		policy, err := rules.Open(path, nil)
		g.must(err)
		g.subscribe(name, service{assignor: policy, tracer: kafka.NewOTELSaramaTracer()})
		g.settle(1, 2)
	}
	g.await("a keeps both partitions", ownsAll("a"))

	pin("b")

	g.await("b gets both partitions", ownsAll("b"))
}
