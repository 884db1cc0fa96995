package brokerfaults_test

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/saramagroup"
	"github.com/assignkit/assignkit/internal/group/workload"
	sim "github.com/assignkit/assignkit/internal/testkit/fakecluster"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategies/load"
	"github.com/assignkit/assignkit/strategy"
)

const (
	reportGroup = group + workload.GroupSuffix
	recordCost  = 10 * time.Millisecond
)

// oneAtATime returns a handler that serves one record at a time.
func oneAtATime(before func(*consumer.Message)) consumer.Handler {
	slot := make(chan struct{}, 1)
	return func(_ context.Context, m *consumer.Message) error {
		if before != nil {
			before(m)
		}
		slot <- struct{}{}
		time.Sleep(recordCost)
		<-slot
		return nil
	}
}

// lockBatches makes a batch handler serve one whole batch at a time.
func (s *service) lockBatches() {
	if s.api == viaBatch {
		s.batchSlot = make(chan struct{}, 1)
	}
}

// feed produces records ten times a second. The records parameter gives the
// average number produced to each partition each time.
func (w *world) feed(d time.Duration, records ...int) (ids []sim.RecordID) {
	random := rand.New(rand.NewPCG(1, 1))
	for range d / (100 * time.Millisecond) {
		for p, mean := range records {
			if n := random.IntN(2*mean + 1); n > 0 {
				ids = append(ids, w.Produce(at(p), n)...)
			}
		}
		time.Sleep(100 * time.Millisecond)
	}
	return ids
}

func (w *world) expectNear(what string, got, want float64) {
	w.t.Helper()
	if math.Abs(got-want) > 0.2*want {
		w.t.Errorf("%s is %.3g, want %.3g", what, got, want)
	}
}

func (w *world) report(p int) workload.Report {
	w.t.Helper()
	r, err := workload.Decode(w.Metadata(reportGroup, at(p)))
	if err != nil {
		w.t.Fatal(err)
	}
	return r
}

func TestEveryDeliveryMeasuresLoad(t *testing.T) {
	forEachService(t, func(w *world, s *service) {
		s.config.MeasureLoad, s.handle = true, oneAtATime(nil)
		if s.api == viaRun {
			s.config.Commits = consumer.CommitManual
		}
		s.lockBatches()
		s.start(w)
		w.feed(25*time.Second, 4, 2)
		l, r := s.Stats().Load, w.report(0)
		w.expectNear("the utilisation", l.Utilisation, 0.6)
		w.expectNear("the share of partition 0", l.Partitions[0].Share, 0.4)
		w.expectNear("the members needed", l.MembersNeeded, 1)
		w.expectNear("the stored arrivals", r.Arrivals, 40)
		w.expectNear("the stored cost", r.Cost*r.Slowness/r.Slots, recordCost.Seconds())
		if metadata := w.Metadata(group, at(0)); strings.Contains(metadata, "load") {
			w.t.Errorf("the group's own offset has the metadata %q", metadata)
		}
	})
}

func TestLoadIsMeasuredOnlyOnRequest(t *testing.T) {
	simulate(t, sim.Options{}, func(w *world) {
		w.CreateTopic(orders, 2)
		s := (&service{}).start(w)
		w.feed(10*time.Second, 1, 1)
		if l, stored := s.Stats().Load, w.Metadata(reportGroup, at(0)); l != nil || stored != "" {
			t.Errorf("measured %+v, and stored %q", l, stored)
		}
	})
}

// The partition's buffer is full, so the member gets no fetch responses with
// the log end offset.
func TestLoadOfAStuckPartition(t *testing.T) {
	t.Run("classic", func(t *testing.T) {
		onBothVersions(t, sim.Options{}, func(w *world) { measureStuckPartition(w, consumer.GroupProtocolClassic) })
	})
	t.Run("consumer", func(t *testing.T) { // Kafka 2.4 lacks this protocol
		simulate(t, sim.Options{}, func(w *world) { measureStuckPartition(w, consumer.GroupProtocolConsumer) })
	})
}

func measureStuckPartition(w *world, protocol consumer.GroupProtocol) {
	w.CreateTopic(orders, 2)
	release := make(chan struct{})
	defer close(release)
	s := (&service{
		config: consumer.Config{MeasureLoad: true, GroupProtocol: protocol, PartitionBuffer: 1024},
		handle: oneAtATime(func(m *consumer.Message) {
			if m.Partition == 0 && m.Offset == 200 {
				<-release
			}
		}),
	}).start(w)
	w.feed(160*time.Second, 2, 2) // a stall of less than two minutes is no backlog
	r := w.report(0)
	w.expectNear("the arrivals", r.Arrivals, 20)
	if r.Waiting < 200 || r.Waiting > 700 { // the report may be 20 s old
		w.t.Errorf("%v records have waited for two minutes, want about 600", r.Waiting)
	}
	if l := s.Stats().Load; !r.Failing || l.Partitions[0].TooHot || l.MembersNeeded > 2 {
		w.t.Errorf("%+v, %+v", l, r)
	}
}

func TestAPartitionThatIsTooHot(t *testing.T) {
	simulate(t, sim.Options{}, func(w *world) {
		w.CreateTopic(orders, 2)
		s := (&service{config: consumer.Config{MeasureLoad: true}, handle: oneAtATime(nil)}).start(w)
		w.feed(50*time.Second, 15, 1)
		if l := s.Stats().Load; !l.Partitions[0].TooHot || l.Partitions[1].TooHot || l.MembersNeeded > 2 {
			w.t.Errorf("%+v", l)
		}
		s.expectLog(workload.HotAdvice)
	})
}

func TestAPausedPartitionIsNoLoad(t *testing.T) {
	simulate(t, sim.Options{}, func(w *world) {
		w.CreateTopic(orders, 2)
		s := (&service{config: consumer.Config{MeasureLoad: true}, handle: oneAtATime(nil)}).start(w)
		w.feed(10*time.Second, 4, 2)
		if err := s.Pause(at(0)); err != nil {
			t.Fatal(err)
		}
		w.feed(40*time.Second, 4, 2)
		w.expectNear("the utilisation", s.Stats().Load.Utilisation, 0.2)
		if r := w.report(0); r.Waiting != 0 {
			t.Errorf("%+v", r)
		}
	})
}

func TestRefusedLoadReportsAreLogged(t *testing.T) {
	simulate(t, sim.Options{}, func(w *world) {
		w.CreateTopic(orders, 2)
		w.RefuseCommits(kerr.GroupAuthorizationFailed.Code)
		s := (&service{config: consumer.Config{MeasureLoad: true, Commits: consumer.CommitManual}}).start(w)
		w.expectHandled(time.Second, w.feed(10*time.Second, 1, 1))
		s.expectLog("an ACL is missing: Read on Group " + reportGroup)
	})
}

// The member that owns both busy partitions must give one up. The group stays
// balanced after its leader leaves, because the next leader reads the same load
// reports.
func TestLoadBalancesAndOutlivesItsLeader(t *testing.T) {
	tune.Slow(t)
	for _, via := range []api{viaRun, viaBatch, viaPoll} {
		for _, a := range []strategy.Assignor{strategy.Cooperative(load.Assignor{}), load.Assignor{}} {
			t.Run(fmt.Sprint(via, "/", a.Name()), func(t *testing.T) {
				simulate(t, sim.Options{}, func(w *world) { balanceLoad(w, via, a) })
			})
		}
	}
}

func balanceLoad(w *world, via api, a strategy.Assignor) {
	w.CreateTopic(orders, 6)
	var members []*service
	for range 3 {
		s := &service{api: via, config: consumer.Config{Assignors: []strategy.Assignor{a}}, handle: oneAtATime(nil)}
		s.lockBatches()
		members = append(members, s.start(w))
		time.Sleep(10 * time.Second)
	}
	rates, hot := slices.Repeat([]int{1}, 6), members[1].Owned()[0].Partitions
	rates[hot[0]], rates[hot[1]] = 6, 6
	for range 2 {
		w.expectHandled(time.Second, w.feed(40*time.Second, rates...))
		for _, s := range members {
			owned := s.Owned()[0].Partitions
			if slices.Contains(owned, hot[0]) && slices.Contains(owned, hot[1]) {
				w.t.Fatalf("one member has both of %v", hot)
			}
		}
		if err := members[0].Close(); err != nil {
			w.t.Fatal(err)
		}
		members = members[1:]
	}
	w.expectNoRepeats()
}

// The restart changes the member's id without a rebalance.
func TestLoadOfARestartedStaticMember(t *testing.T) {
	simulate(t, sim.Options{}, func(w *world) {
		w.CreateTopic(orders, 4)
		start := func(instance string, handle consumer.Handler) *service {
			assignors := []strategy.Assignor{strategy.Cooperative(load.Assignor{})}
			config := consumer.Config{Assignors: assignors, InstanceID: instance}
			s := (&service{config: config, handle: handle}).start(w)
			w.feed(15*time.Second, 1, 1, 1, 1)
			return s
		}
		start("leader", oneAtATime(nil))
		if err := start("other", oneAtATime(nil)).Close(); err != nil {
			t.Fatal(err)
		}
		var cost atomic.Int64
		cost.Store(int64(recordCost))
		slot := make(chan struct{}, 1)
		s := start("other", func(context.Context, *consumer.Message) error {
			slot <- struct{}{}
			time.Sleep(time.Duration(cost.Load()))
			<-slot
			return nil
		})
		cost.Store(int64(7 * recordCost))
		w.feed(30*time.Second, 1, 1, 1, 1)
		if strategy.Count(s.Owned()) > 1 {
			t.Errorf("the slow member still has %v", s.Owned())
		}
	})
}

func TestReportsThatAreNotRenewedExpire(t *testing.T) {
	simulate(t, sim.Options{}, func(w *world) {
		w.CreateTopic(orders, 1)
		spy := &signalSpy{name: strategy.SignalLoadWork}
		config := consumer.Config{Assignors: []strategy.Assignor{spy}, Commits: consumer.CommitManual}
		(&service{config: config, handle: oneAtATime(nil)}).start(w)
		w.feed(20*time.Second, 4)
		w.expectNear("the work", spy.latest()[0], 0.4)
		w.RefuseCommits(kerr.GroupAuthorizationFailed.Code)
		w.feed(workload.MaxAge+5*time.Second, 4)
		w.expectNear("the work", spy.latest()[0], 0)
	})
}

// A signalSpy is an assignor that saves one signal's values from its latest
// Assign call.
type signalSpy struct {
	load.Assignor
	name   string
	values atomic.Pointer[[]float64]
}

func (s *signalSpy) Signals() []string { return []string{s.name} }

func (s *signalSpy) latest() []float64 { return *s.values.Load() }

func (s *signalSpy) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	s.values.Store(new(g.Topics[0].Signals[s.name]))
	return s.Assignor.Assign(ctx, g)
}

func TestANewLeaderHasRates(t *testing.T) {
	simulate(t, sim.Options{}, func(w *world) {
		w.CreateTopic(orders, 3)
		w.feed(time.Minute, 4, 1, 0)
		spy := &signalSpy{name: strategy.SignalRate}
		(&service{config: consumer.Config{Assignors: []strategy.Assignor{spy}}}).start(w)
		w.feed(5*time.Second, 4, 1, 0)
		rates := spy.latest()
		if len(rates) != 3 {
			t.Fatalf("rates %v", rates)
		}
		for p, want := range []float64{40, 10, 0} {
			w.expectNear("a rate", rates[p], want)
		}
	})
}

func TestSaramaGroupCountsItsChannelAsLag(t *testing.T) {
	simulate(t, sim.Options{}, func(w *world) {
		w.CreateTopic(orders, 1)
		w.Produce(at(0), 1000)
		p := &saramaProgram{handle: func(*sarama.ConsumerMessage) error {
			time.Sleep(recordCost)
			return nil
		}}
		p.open(w, saramagroup.Options{}, nil).loop()
		time.Sleep(8 * time.Second)
		lag, _ := p.ConsumerGroup.(saramagroup.Group).Stats().Partitions[0].Lag()
		w.expectNear("the lag", float64(lag), 500)
	})
}
