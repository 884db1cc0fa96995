package brokerfaults_test

import (
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/saramagroup"
	sim "github.com/assignkit/assignkit/internal/testkit/fakecluster"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategies/load"
	"github.com/assignkit/assignkit/strategy"
)

var groupModes = []saramagroup.Options{
	{}, {HandOver: true}, {HandOver: true, HandOverOnCancel: true},
	{Assignors: []strategy.Assignor{load.Assignor{}}}, {GroupProtocol: consumer.GroupProtocolConsumer},
}

// A saramaProgram is an application written for Sarama's ConsumerGroup API. It
// counts each handled record in world.handled.
type saramaProgram struct {
	sarama.ConsumerGroup
	world   *world
	network *sim.Client
	cancel  context.CancelFunc
	looping sync.WaitGroup
	log     service // used only to collect log output

	setup  func(sarama.ConsumerGroupSession) error // may be nil
	handle func(*sarama.ConsumerMessage) error     // may be nil
	manual bool

	claims   atomic.Int32 // running claims
	sessions atomic.Int32 // open sessions
}

func (p *saramaProgram) open(w *world, options saramagroup.Options, adjust func(*sarama.Config)) *saramaProgram {
	p.world, p.network = w, w.NewClient("program")
	config := saramaConfig(p.network)
	config.Metadata.Full, config.Metadata.RefreshFrequency = false, 0
	config.Consumer.Offsets.Initial, config.Consumer.Offsets.AutoCommit.Enable = sarama.OffsetOldest, !p.manual
	if adjust != nil {
		adjust(config)
	}
	options.Logger = slog.New(slog.NewTextHandler(&p.log, nil))
	var err error
	p.ConsumerGroup, err = options.NewConsumerGroup([]string{sim.Bootstrap}, group, config)
	w.must(err)
	w.t.Cleanup(func() {
		p.crash()
		if w.t.Failed() {
			w.t.Log(p.log.logged())
		}
	})
	return p
}

func (p *saramaProgram) loop() *saramaProgram {
	var ctx context.Context
	ctx, p.cancel = context.WithCancel(context.Background())
	p.looping.Go(func() {
		for ctx.Err() == nil {
			if err := p.Consume(ctx, []string{orders}, p); errors.Is(err, sarama.ErrClosedConsumerGroup) {
				return
			} else if err != nil {
				time.Sleep(time.Second)
			}
		}
	})
	return p
}

func (p *saramaProgram) crash() {
	p.network.Cut()
	_ = p.Close()
	p.looping.Wait()
}

func (p *saramaProgram) Setup(s sarama.ConsumerGroupSession) error {
	if p.sessions.Add(1) != 1 {
		p.world.t.Error("two sessions overlap")
	}
	if p.setup != nil {
		return p.setup(s)
	}
	return nil
}

func (p *saramaProgram) Cleanup(s sarama.ConsumerGroupSession) error {
	p.sessions.Add(-1)
	if p.claims.Load() != 0 {
		p.world.t.Error("Cleanup has not waited for the claims")
	}
	if p.manual {
		s.Commit()
	}
	return nil
}

func (p *saramaProgram) ConsumeClaim(s sarama.ConsumerGroupSession, c sarama.ConsumerGroupClaim) error {
	p.claims.Add(1)
	defer p.claims.Add(-1)
	for m := range c.Messages() {
		if p.handle != nil {
			if err := p.handle(m); err != nil {
				return err
			}
		}
		p.world.handled.add(sim.ID(m.Value))
		s.MarkMessage(m, "")
	}
	return nil
}

func forEachGroupMode(t *testing.T, test func(w *world, options saramagroup.Options)) {
	for i, options := range groupModes {
		t.Run(strconv.Itoa(i), func(t *testing.T) {
			simulate(t, sim.Options{}, func(w *world) {
				w.CreateTopic(orders, 4)
				test(w, options)
			})
		})
	}
}

// Members join and leave while handlers fail. If a seed injects no faults, no
// record may be handled twice.
func TestSeededSaramaGroup(t *testing.T) {
	last := tune.Cases(100)
	if *seeds > 0 {
		last = *seeds
	} else if testing.Short() {
		last = shortSeeds / 2
	}
	for seed := range last {
		t.Run(strconv.Itoa(seed), func(t *testing.T) {
			t.Parallel()
			simulate(t, sim.Options{}, func(w *world) { playSaramaGroup(w, rand.New(rand.NewPCG(uint64(seed), 39))) })
		})
	}
}

func playSaramaGroup(w *world, random *rand.Rand) {
	const partitions = 6
	w.CreateTopic(orders, partitions)
	options, faults := groupModes[random.IntN(len(groupModes))], random.IntN(2) == 0
	balance := random.IntN(3)
	// Manual commits happen in Cleanup, which rarely runs with the cooperative
	// strategy.
	manual := random.IntN(3) == 0 && balance < 2
	w.note("%+v, faults %v, manual %v, strategy %d", options, faults, manual, balance)
	var failed sync.Map
	var members []*saramaProgram
	join := func() {
		p := &saramaProgram{manual: manual}
		setups, slow := 0, time.Duration(random.IntN(3))*time.Second
		p.setup = func(sarama.ConsumerGroupSession) error {
			time.Sleep(slow)
			if setups%7 == 2 {
				setups++
				return errSink
			}
			setups++
			return nil
		}
		p.handle = func(m *sarama.ConsumerMessage) error {
			time.Sleep(5 * time.Millisecond)
			if id := sim.ID(m.Value); id%97 == 0 {
				if _, again := failed.LoadOrStore(id, true); !again {
					return errSink
				}
			}
			return nil
		}
		members = append(members, p.open(w, options, func(c *sarama.Config) {
			c.Consumer.Group.Rebalance.GroupStrategies[0] = []func() sarama.BalanceStrategy{
				sarama.NewBalanceStrategyRange, sarama.NewBalanceStrategySticky,
				sarama.NewBalanceStrategyCooperativeSticky,
			}[balance]()
		}).loop())
	}
	var ids []sim.RecordID
	var stopping sync.WaitGroup
	for range 14 {
		event := random.IntN(8)
		if len(members) == 0 || !faults && event > 4 {
			event = 0
		}
		w.note("event %d", event)
		switch event {
		case 0, 1, 2:
			join()
		case 3, 4, 5:
			i := random.IntN(len(members))
			p := members[i]
			members = append(members[:i], members[i+1:]...)
			stopping.Go([]func(){func() { _ = p.Close() }, func() { p.cancel(); p.looping.Wait() }, p.crash}[event-3])
		case 6:
			members[0].network.Reset()
		case 7:
			w.Elect(at(random.IntN(partitions)), int32(random.IntN(brokers)))
		}
		ids = append(ids, w.feed(time.Duration(random.IntN(4000))*time.Millisecond, 1, 1, 1, 1, 1, 1)...)
	}
	stopping.Wait()
	join()
	w.expectHandled(3*time.Minute, ids)
	if !faults {
		w.expectNoRepeats()
	}
}

func TestSaramaGroupSetupHasNoDeadline(t *testing.T) {
	tune.Slow(t)
	forEachGroupMode(t, func(w *world, options saramagroup.Options) {
		p := &saramaProgram{setup: func(s sarama.ConsumerGroupSession) error {
			time.Sleep(10 * time.Minute)
			return s.Context().Err()
		}}
		p.open(w, options, nil).loop()
		w.expectHandled(11*time.Minute, w.produceAll(4, 1))
	})
}

// After Consume returns, the member stays in the group for the session timeout
// of 10 s.
func TestSaramaGroupBetweenCalls(t *testing.T) {
	forEachGroupMode(t, func(w *world, options saramagroup.Options) {
		var members []string
		p := &saramaProgram{setup: func(s sarama.ConsumerGroupSession) error {
			members = append(members, s.MemberID())
			return errSink
		}}
		p.open(w, options, nil)
		for _, pause := range []time.Duration{9 * time.Second, 11 * time.Second, 0} {
			if err := p.Consume(context.Background(), []string{orders}, p); !errors.Is(err, errSink) {
				w.t.Fatal(err)
			}
			time.Sleep(pause)
		}
		if members[0] != members[1] || members[1] == members[2] {
			w.t.Errorf("the member ids are %q", members)
		}
		(&saramaProgram{}).open(w, options, nil).loop()
		w.expectHandled(20*time.Second, w.produceAll(4, 1))
	})
}

// Records are produced every 10 ms, and heartbeats are 3 s apart.
func TestSaramaGroupStops(t *testing.T) {
	tune.Slow(t)
	forEach(t, []api{"cancel", "Close"}, func(t *testing.T, how api) {
		forEachGroupMode(t, func(w *world, options saramagroup.Options) {
			var longest atomic.Int64
			var last sync.Map
			handle := func(m *sarama.ConsumerMessage) error {
				if before, ok := last.Swap(m.Partition, time.Now()); ok {
					longest.Store(max(longest.Load(), int64(time.Since(before.(time.Time)))))
				}
				return nil
			}
			(&saramaProgram{handle: handle}).open(w, options, nil).loop()
			p := (&saramaProgram{handle: handle}).open(w, options, nil).loop()
			time.Sleep(20 * time.Second)
			var feeding sync.WaitGroup
			feeding.Go(func() {
				for range 1200 {
					w.produceAll(4, 1)
					time.Sleep(10 * time.Millisecond)
				}
			})
			time.Sleep(time.Second)
			began := time.Now()
			if how == "cancel" {
				p.cancel()
				p.looping.Wait()
			} else {
				w.must(p.Close())
			}
			took := time.Since(began)
			feeding.Wait()
			w.expectNoRepeats()
			plain := !options.HandOver && options.Assignors == nil && options.GroupProtocol == ""
			if plain || how == "cancel" && !options.HandOverOnCancel {
				if took > 100*time.Millisecond {
					w.t.Errorf("leaving took %v", took)
				}
			} else if pause := time.Duration(longest.Load()); pause > 110*time.Millisecond {
				w.t.Errorf("a partition paused for %v", pause)
			}
		})
	})
}

func TestSaramaGroupClosesWithASlowHandler(t *testing.T) {
	forEachGroupMode(t, func(w *world, options saramagroup.Options) {
		p := &saramaProgram{handle: func(*sarama.ConsumerMessage) error { time.Sleep(50 * time.Second); return nil }}
		p.open(w, options, nil).loop()
		time.Sleep(10 * time.Second)
		w.Produce(at(0), 1)
		time.Sleep(time.Second)
		w.must(p.Close())
		w.expectCommitted(at(0), 1)
	})
}

func TestSaramaGroupInAnOutage(t *testing.T) {
	forEach(t, []api{"cancel", "Close", "go on"}, func(t *testing.T, how api) {
		forEachGroupMode(t, func(w *world, options saramagroup.Options) {
			ctx, cancel := context.WithCancel(context.Background())
			defer cancel()
			p, result := (&saramaProgram{}).open(w, options, nil), make(chan error, 1)
			go func() {
				var err error
				for err == nil {
					err = p.Consume(ctx, []string{orders}, p)
				}
				result <- err
			}()
			time.Sleep(10 * time.Second)
			p.network.Cut()
			time.Sleep(time.Second)
			// LeaveGroup fails with EOF, and the dial for its retry hangs.
			began := time.Now()
			limit := 10 * time.Second
			want := context.Canceled
			switch how { //nolint:exhaustive // these are no deliveries
			case "cancel":
				cancel()
			case "Close":
				_, want = p.Close(), sarama.ErrClosedConsumerGroup
			default:
				limit, want = time.Minute, sarama.ErrOutOfBrokers // the session timeout is 45 s under KIP-848
			}
			if err := <-result; !errors.Is(err, want) || time.Since(began) > limit {
				w.t.Errorf("Consume returned %v after %v", err, time.Since(began))
			}
		})
	})
}

func TestSaramaGroupNamesTheBridge(t *testing.T) {
	simulate(t, sim.Options{}, func(w *world) {
		w.CreateTopic(orders, 1)
		(&saramaProgram{}).open(w, saramagroup.Options{}, nil).loop()
		time.Sleep(10 * time.Second)
		p := (&saramaProgram{}).open(w, saramagroup.Options{HandOver: true}, nil)
		err := p.Consume(context.Background(), []string{orders}, p)
		if !errors.Is(err, sarama.ErrInconsistentGroupProtocol) || !strings.Contains(err.Error(), "Options.Bridge") {
			t.Errorf("Consume returned %v", err)
		}
	})
}

func TestSaramaGroupBalancesLoad(t *testing.T) {
	simulate(t, sim.Options{}, func(w *world) {
		w.CreateTopic(orders, 4)
		var slow *saramaProgram
		for _, cost := range []time.Duration{10 * time.Millisecond, 70 * time.Millisecond} {
			slot := make(chan struct{}, 1)
			slow = (&saramaProgram{handle: func(*sarama.ConsumerMessage) error {
				slot <- struct{}{}
				time.Sleep(cost)
				<-slot
				return nil
			}}).open(w, saramagroup.Options{Assignors: []strategy.Assignor{load.Assignor{}}}, nil).loop()
		}
		// With a backlog from before the join, the slow member can lose all its
		// partitions before its speed is known, and then counts as fast.
		time.Sleep(10 * time.Second)
		ids := w.feed(time.Minute, 1, 1, 1, 1)
		w.expectHandled(2*time.Second, ids)
		if slow.claims.Load() > 1 {
			t.Errorf("the slow member has %d partitions", slow.claims.Load())
		}
		w.expectNoRepeats()
	})
}

// A claimFunc is a Sarama handler.
type claimFunc func(sarama.ConsumerGroupSession, sarama.ConsumerGroupClaim) error

func (claimFunc) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (claimFunc) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (f claimFunc) ConsumeClaim(s sarama.ConsumerGroupSession, c sarama.ConsumerGroupClaim) error {
	return f(s, c)
}
