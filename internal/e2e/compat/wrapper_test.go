//go:build kafka && compat

package compat

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/saramawrap"
	"github.com/assignkit/assignkit/internal/testkit/deliveries"
	"github.com/assignkit/assignkit/strategy"
)

// A program runs the loop of the README's example, and is its handler.
type program struct {
	probe *probe
	stop  func()
	// process, if not nil, replaces the handling and marking of a record.
	process func(sarama.ConsumerGroupSession, *sarama.ConsumerMessage)

	sessions, claims atomic.Int32 // the sessions so far, and the open claims
}

// run starts a program, which closes the group when it stops. The test fails if
// Consume does.
func (t *probe) run(group sarama.ConsumerGroup, p *program) *program {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	p.probe = t
	p.stop = sync.OnceFunc(func() {
		cancel()
		running.Wait()
		t.equal("the error of Close", group.Close(), nil)
	})
	t.Cleanup(p.stop)

	running.Go(func() {
		for ctx.Err() == nil {
			if err := group.Consume(ctx, []string{t.name}, p); err != nil && ctx.Err() == nil {
				t.Errorf("Consume() = %v, want nil", err)
				return
			}
		}
	})
	return p
}

func (p *program) Setup(sarama.ConsumerGroupSession) error {
	p.sessions.Add(1)
	return nil
}

func (*program) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (p *program) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	p.claims.Add(1)
	defer p.claims.Add(-1)
	for m := range claim.Messages() {
		if p.process != nil {
			p.process(session, m)
			continue
		}
		session.MarkMessage(m, "")
		p.handle(m)
	}
	return nil
}

func (p *program) handle(m *sarama.ConsumerMessage) {
	_ = p.probe.handle(context.Background(), &consumer.Message{Value: m.Value}) // it never fails
}

// share waits until the programs have equal numbers of claims. It then produces
// records and waits until they are handled.
func (t *probe) share(programs ...*program) {
	t.Helper()
	t.await("equal shares", func() bool {
		for _, p := range programs {
			if int(p.claims.Load()) != partitions/len(programs) {
				return false
			}
		}
		return true
	})
	t.write()
	t.handledOnce()
}

// noting returns callbacks that record their calls, and fail the test on a loss.
func (t *probe) noting(name string) callbacks.Funcs {
	return callbacks.Funcs{
		OnAssign: func(_ context.Context, a *callbacks.Assignment) error {
			t.note(deliveries.Assigned, name, a.Added)
			return nil
		},
		OnRevoke: func(_ context.Context, r *callbacks.Revocation) error {
			t.note(deliveries.Revoked, name, r.Removed)
			return nil
		},
		OnLost: func(_ context.Context, l *callbacks.Loss) error {
			t.Errorf("%s has lost %v (%s, %v), want no loss", name, l.Removed, l.Reason, l.Err)
			return nil
		},
	}
}

// readme runs the README's example with a join, a Rejoin and a stop. Its
// assignor also has a shift, so that the Rejoin moves every partition.
func readme(t *probe) {
	var shift atomic.Int32
	modulo := strategy.Choose("modulo", func(c strategy.Choice) *strategy.Member {
		return c.Members[int(c.Partition+shift.Load())%len(c.Members)]
	})
	start := func(name string) (*program, saramawrap.Group) {
		config := sarama.NewConfig()
		config.Consumer.Group.Rebalance.GroupStrategies = []sarama.BalanceStrategy{
			sarama.NewBalanceStrategyCooperativeSticky(),
		}
		options := saramawrap.Options{
			Assignors: []strategy.Assignor{modulo}, Callbacks: t.noting(name), Logger: t.config().Logger,
		}
		group, err := options.NewConsumerGroup(t.brokers, t.name, config)
		t.must(err)
		return t.run(group, &program{}), group.(saramawrap.Group)
	}
	a, _ := start("a")
	t.share(a)
	b, follower := start("b")
	t.share(a, b)

	var before int
	t.await("the callbacks so far", func() bool {
		before = len(t.callbacks)
		return true
	})
	sessions := a.sessions.Load() + b.sessions.Load()
	shift.Store(1)
	t.must(follower.Rejoin("the shift has changed"))
	t.await("every partition to move", func() bool { return len(t.callbacks) == before+2*partitions })
	t.share(a, b)
	t.equal("sessions after Rejoin", a.sessions.Load()+b.sessions.Load(), sessions)

	a.stop()
	t.share(b)
}

// manualCommits restarts a program with Sarama's default Version and
// OffsetNewest, which has committed in only one partition.
func manualCommits(t *probe) {
	start := func() *program {
		config := sarama.NewConfig()
		config.Consumer.Offsets.AutoCommit.Enable = false
		group, err := saramawrap.Options{Logger: t.config().Logger}.NewConsumerGroup(t.brokers, t.name, config)
		t.must(err)

		p := &program{}
		p.process = func(session sarama.ConsumerGroupSession, m *sarama.ConsumerMessage) {
			session.MarkMessage(m, "")
			session.Commit()
			p.handle(m)
		}
		return t.run(group, p)
	}
	first := start()
	t.await("all claims", func() bool { return first.claims.Load() == partitions })
	t.client.Produce(t, t.name, 0, t.value())
	t.handledOnce()

	first.stop()
	t.write()
	start()

	t.handledOnce()
}

// unwrapped attaches an assignor that leaves all partitions unread until its
// signal is known. The Version is that of the Go CDK's configuration.
func unwrapped(t *probe) {
	assigned, noteAssigned := context.WithCancel(t.Context())
	defer noteAssigned()
	late := func(ctx context.Context, _ []strategy.Topic) (map[string][]float64, error) {
		<-assigned.Done()
		return map[string][]float64{t.name: make([]float64, partitions)}, ctx.Err()
	}
	onceKnown := strategy.Choose("known", func(c strategy.Choice) *strategy.Member {
		if c.Group.Topics[0].Signals["late"] == nil {
			return nil
		}
		return c.Members[0]
	})
	config := sarama.NewConfig()
	config.Version = sarama.V0_11_0_0
	attachment, err := saramawrap.Options{
		Assignors: []strategy.Assignor{strategy.WithSignals(onceKnown, "late")}, Logger: t.config().Logger,
		Signals: strategy.Signals{Measure: []strategy.Signal{{Name: "late", Partitions: late}}},
	}.Attach(t.brokers, t.name, config)
	t.must(err)
	defer attachment.Close()
	group, err := sarama.NewConsumerGroup(t.brokers, t.name, config)
	t.must(err)
	p := t.run(group, &program{})
	t.await("the first session", func() bool { return p.sessions.Load() == 1 })

	noteAssigned()

	t.share(p)
	t.equal("sessions", p.sessions.Load(), 2)
}
