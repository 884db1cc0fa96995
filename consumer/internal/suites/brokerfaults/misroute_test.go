package brokerfaults_test

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/saramagroup"
	sim "github.com/assignkit/assignkit/internal/testkit/fakecluster"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategy"
)

// moveLimit is how long a member may take to read from a new cluster.
const moveLimit = 30 * time.Second

// neighbour starts another cluster, whose topics have the usual names and 50
// records in each of three partitions.
func (w *world) neighbour(o sim.Options) {
	w.other = w.NewNeighbour(o)
	for _, topic := range topics {
		w.other.CreateTopic(topic, 3)
		for p := range int32(3) {
			w.other.Produce(strategy.TopicPartition{Topic: topic, Partition: p}, 50)
		}
	}
}

// stranger starts a neighbour that may only be asked who it is.
func (w *world) stranger() {
	w.neighbour(sim.Options{OnRequest: func(client string, key kmsg.Key) {
		if key != kmsg.ApiVersions && key != kmsg.Metadata {
			w.t.Errorf("%s sent %s to another cluster", client, key.Name())
		}
	}})
}

func (w *world) addrs() []string { return []string{w.Addr(0), w.Addr(1), w.Addr(2), sim.Bootstrap} }

// foreign returns the neighbour's records of a topic.
func (w *world) foreign(topic string) (ids []sim.RecordID) {
	for p, log := range w.other.Logs() {
		if p.Topic == topic {
			ids = append(ids, log.Records...)
		}
	}
	return ids
}

// misroute is an action of the seeded tests.
func (r *run) misroute() {
	if r.other == nil {
		r.stranger()
	}
	addr := r.Addr(r.anyBroker())
	r.note("%s serves another cluster", addr)
	r.Misroute(true, addr)
	r.endWithin(20*time.Second, "the misrouting of "+addr, func() { r.Misroute(false, addr) })
}

// forEachDelivery runs a test with each way to receive records, under both
// group protocols.
func forEachDelivery(t *testing.T, test func(t *testing.T, s setup)) {
	t.Run("Reader", func(t *testing.T) { test(t, setup{api: viaReader}) })
	forEachProtocol(t, func(t *testing.T, protocol consumer.GroupProtocol) {
		config := consumer.Config{GroupProtocol: protocol, MeasureLoad: true}
		forEach(t, consumerAPIs, func(t *testing.T, via api) {
			test(t, setup{api: via, config: config})
		})
		config.Workers, config.InstanceID = 4, "pod"
		t.Run("Workers", func(t *testing.T) { test(t, setup{config: config}) })
	})
}

func TestAnotherClusterIsRefused(t *testing.T) {
	for name, c := range map[string]struct {
		seeds, misrouted []int // indices into world.addrs
		outage           bool
		lasts            time.Duration
	}{
		"the coordinator":              {[]int{3}, []int{0}, false, 8 * time.Second},
		"the only bootstrap address":   {[]int{1}, []int{1}, false, time.Minute},
		"all brokers":                  {[]int{3}, []int{0, 1, 2}, false, time.Minute},
		"all addresses, briefly":       {[]int{3}, []int{0, 1, 2, 3}, false, 8 * time.Second},
		"one of two, during outages":   {[]int{0, 1}, []int{1}, true, time.Minute},
		"one of three, during outages": {[]int{0, 1, 2}, []int{1}, true, time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			tune.Sample(t)
			forEachDelivery(t, func(t *testing.T, s setup) {
				simulate(t, sim.Options{}, func(w *world) {
					for _, i := range c.seeds {
						s.config.Brokers = append(s.config.Brokers, w.addrs()[i])
					}
					a := readThree(w, s)
					w.stranger()
					set := func(on bool) {
						for _, i := range c.misrouted {
							w.Misroute(on, w.addrs()[i])
						}
						for broker := range int32(3) {
							w.Isolate(broker, on && c.outage)
						}
					}
					set(true)
					a.network.Reset()
					time.Sleep(c.lasts)
					if a.consumer != nil && a.consumer.Ready() == nil {
						w.t.Error("the member is ready, although it cannot read a partition")
					}
					set(false)
					w.expectHandled(time.Minute, w.produceAll(3, 10))
					w.expectCommitted(at(1), 20)
					w.expectNoRepeats()
				})
			})
		})
	}
}

func TestBrokersWithoutClusterID(t *testing.T) {
	forEachDelivery(t, func(t *testing.T, s setup) {
		simulate(t, sim.Options{NoClusterID: true}, func(w *world) { readThree(w, s).stop() })
	})
}

func TestMoveKeepsNothing(t *testing.T) {
	for name, move := range map[string]func(*world){
		"gateway":     func(w *world) { w.Misroute(true, w.addrs()...) },
		"failover":    func(w *world) { readdressAll(w); w.Misroute(true, sim.Bootstrap) },
		"rebootstrap": func(w *world) { w.Misroute(true, sim.Bootstrap); w.RetireAll() },
	} {
		t.Run(name, func(t *testing.T) {
			forEachDelivery(t, func(t *testing.T, s setup) {
				// Without topic ids, only the cluster id tells the topics apart.
				o := sim.Options{Kafka24: name == "gateway" && s.config.GroupProtocol != consumer.GroupProtocolConsumer}
				simulate(t, o, func(w *world) {
					a := readThree(w, s)
					o.OnCommit = func(c sim.Commit) {
						if err := w.handled.hasAll(c.Log.Records[:max(0, c.After.Offset)]); err != nil {
							w.t.Errorf("a commit of %+v skips records: %v", c.After, err)
						}
					}
					w.neighbour(o)
					w.Ignore(kmsg.OffsetCommit) // leaves a commit pending
					w.expectHandled(time.Second, w.produceAll(3, 10))
					move(w)
					w.expectHandled(moveLimit, w.foreign(orders))
					a.stop()
					w.expectNoRepeats()
					if got := w.other.Committed(group, at(0)).Offset; got != 50 {
						w.t.Errorf("the committed offset is %d, want 50", got)
					}
					want := callbacks.LossClusterChanged
					if s.api == viaReader {
						want = callbacks.LossDeleted // stands for OnDeleted
					}
					if got := slices.Compact(a.losses); !slices.Equal(got, []callbacks.LossReason{want}) {
						w.t.Errorf("losses: %v, want %s", got, want)
					}
				})
			})
		})
	}
}

// The member returns to the first cluster, where it has committed offsets.
func TestMoveResumesAtCommittedOffsets(t *testing.T) {
	tune.Slow(t)
	forEachDelivery(t, func(t *testing.T, s setup) {
		simulate(t, sim.Options{}, func(w *world) {
			w.CreateTopic(orders, 3)
			s.config.Start = latest
			if s.api == viaReader {
				s.config.Start = callbacks.Start{}
			}
			w.start(s)
			time.Sleep(10 * time.Second)
			w.expectHandled(time.Second, w.produceAll(3, 10))
			time.Sleep(10 * time.Second)
			w.neighbour(sim.Options{})
			w.Misroute(true, w.addrs()...)
			time.Sleep(moveLimit)
			w.expectHandled(time.Second, w.other.Produce(at(0), 10))
			time.Sleep(time.Minute)
			for broker := range int32(3) {
				w.other.Isolate(broker, true)
			}
			w.Misroute(false, w.addrs()...)
			w.expectHandled(moveLimit, w.produceAll(3, 10))
			w.expectNoRepeats()
		})
	})
}

func TestMoveKeepsChangedSettings(t *testing.T) {
	forEachProtocol(t, func(t *testing.T, protocol consumer.GroupProtocol) {
		simulate(t, sim.Options{}, func(w *world) {
			w.CreateTopic("refunds", 1)
			a := readThree(w, setup{config: consumer.Config{GroupProtocol: protocol}})
			peer := w.start(setup{config: consumer.Config{GroupProtocol: protocol, Topics: []string{"refunds"}}})
			w.must(a.consumer.Subscribe([]string{"refunds"}, consumer.Pattern{}))
			w.must(a.consumer.Drain(context.Background()))
			w.neighbour(sim.Options{})
			w.Misroute(true, w.addrs()...)
			time.Sleep(time.Minute)
			if owned := a.consumer.Owned(); len(owned) > 0 {
				w.t.Errorf("the drained member owns %v", owned)
			}
			w.must(a.consumer.SetCapacity(1))
			peer.stop()
			w.expectHandled(moveLimit, w.other.Produce(strategy.TopicPartition{Topic: "refunds"}, 5))
		})
	})
}

// The application holds a record throughout the move, and then commits it.
func TestMoveRefusesLateCommits(t *testing.T) {
	forEachDelivery(t, func(t *testing.T, s setup) {
		simulate(t, sim.Options{}, func(w *world) {
			var held atomic.Pointer[consumer.Message]
			release := make(chan struct{})
			s.handle = func(m *consumer.Message) {
				if m.Offset == 10 && held.CompareAndSwap(nil, m) {
					<-release
				}
			}
			a := readThree(w, s)
			w.Produce(at(0), 1)
			time.Sleep(time.Second)
			w.neighbour(sim.Options{})
			w.Misroute(true, w.addrs()...)
			time.Sleep(2 * time.Minute)
			if a.consumer != nil {
				offsets := map[strategy.TopicPartition]callbacks.Offset{at(0): {Offset: 11}}
				err := a.consumer.Commit(context.Background(), offsets)
				if !errors.Is(err, consumer.ErrNotOwned) {
					w.t.Errorf("Consumer.Commit: %v, want ErrNotOwned", err)
				}
				w.must(a.consumer.SetCapacity(1))
			}
			close(release)
			w.expectHandled(moveLimit, w.foreign(orders))
			err := held.Load().Commit(context.Background())
			if err == nil {
				w.t.Error("a message of the old cluster was committed")
			}
		})
	})
}

func TestCloseDuringMove(t *testing.T) {
	forEachDelivery(t, func(t *testing.T, s setup) {
		simulate(t, sim.Options{}, func(w *world) {
			s.handle = func(m *consumer.Message) {
				if m.Offset == 10 {
					time.Sleep(3 * time.Minute)
				}
			}
			a := readThree(w, s)
			w.Produce(at(0), 1)
			time.Sleep(time.Second)
			w.stranger()
			w.Misroute(true, w.addrs()...)
			time.Sleep(moveLimit)
			if a.consumer != nil {
				a.close = a.consumer.Close
			}
			began := time.Now()
			err := a.close()
			if took := time.Since(began); took > maxShutdown || !errors.Is(err, consumer.ErrClusterChanged) {
				w.t.Errorf("Close returned %v after %v, want ErrClusterChanged", err, took)
			}
		})
	})
}

func TestOutageAfterMoveDoesNotEndRun(t *testing.T) {
	simulate(t, sim.Options{}, func(w *world) {
		readThree(w, setup{config: consumer.Config{Callbacks: callbacks.Funcs{
			OnLost: func(context.Context, *callbacks.Loss) error { w.other.Isolate(0, true); return nil },
		}}})
		w.neighbour(sim.Options{})
		w.Misroute(true, w.addrs()...)
		time.Sleep(2 * time.Minute)
		w.other.Isolate(0, false)
		w.expectHandled(moveLimit, w.foreign(orders))
	})
}

func TestMoveEndsARangeOfOffsets(t *testing.T) {
	simulate(t, sim.Options{}, func(w *world) {
		a := readThree(w, setup{api: viaReader, config: consumer.Config{
			Start: callbacks.Start{From: callbacks.FromOffset},
		}})
		w.stranger()
		w.Misroute(true, w.addrs()...)
		time.Sleep(moveLimit)
		if !a.Ended() || !errors.Is(a.Result(), consumer.ErrClusterChanged) {
			w.t.Errorf("Run: %v, want ErrClusterChanged", a.Result())
		}
	})
}

func TestSaramaGroupMoves(t *testing.T) {
	for i, mode := range groupModes {
		t.Run(strconv.Itoa(i), func(t *testing.T) {
			simulate(t, sim.Options{}, func(w *world) {
				w.CreateTopic(orders, 3)
				p := new(saramaProgram).open(w, mode, nil)
				p.looping.Go(func() { // like Sarama's example, this loop tolerates no error
					var err error
					for err == nil {
						err = p.Consume(context.Background(), []string{orders}, p)
					}
				})
				w.expectHandled(time.Minute, w.produceAll(3, 10))
				w.neighbour(sim.Options{})
				w.Misroute(true, w.addrs()...)
				w.expectHandled(moveLimit, w.foreign(orders))
				w.expectNoRepeats()
			})
		})
	}
}

func TestSettingsSurviveAnOutageAfterAMove(t *testing.T) {
	forEachMember(t, func(w *world, s setup) {
		s.config.Callbacks = callbacks.Funcs{
			OnLost: func(context.Context, *callbacks.Loss) error { w.other.Isolate(0, true); return nil },
		}
		a := readThree(w, s)
		w.neighbour(sim.Options{})
		w.Misroute(true, w.addrs()...)
		time.Sleep(time.Minute)
		w.must(a.consumer.SetCapacity(1))
		w.must(a.consumer.Subscribe([]string{"refunds"}, consumer.Pattern{}))
		err := a.consumer.Commit(context.Background(), offsetsAt(at(0), 11, ""))
		if !errors.Is(err, consumer.ErrNotOwned) {
			w.t.Errorf("Commit: %v, want ErrNotOwned", err)
		}
		w.other.Isolate(0, false)
		w.expectHandled(moveLimit, w.foreign("refunds"))
	})
}

// slowLoss returns callbacks whose first OnLost takes two minutes.
func slowLoss(w *world) callbacks.Funcs {
	var losing, lost atomic.Bool
	return callbacks.Funcs{
		OnLost: func(context.Context, *callbacks.Loss) error {
			if !lost.Swap(true) {
				losing.Store(true)
				time.Sleep(2 * time.Minute)
				losing.Store(false)
			}
			return nil
		},
		OnAssign: func(context.Context, *callbacks.Assignment) error {
			if losing.Load() {
				w.t.Error("OnAssign runs while OnLost is still running")
			}
			return nil
		},
	}
}

func TestCallbacksDoNotOverlapAcrossAMove(t *testing.T) {
	move := func(w *world) {
		w.neighbour(sim.Options{})
		w.Misroute(true, w.addrs()...)
		w.expectHandled(3*time.Minute, w.foreign(orders))
	}
	forEachMember(t, func(w *world, s setup) {
		s.config.Callbacks = slowLoss(w)
		readThree(w, s)
		move(w)
	})
	withOrders(t, 3, 10, func(w *world) {
		new(saramaProgram).open(w, saramagroup.Options{Callbacks: slowLoss(w)}, nil).loop()
		w.expectCommitted(at(0), 10)
		move(w)
	})
}
