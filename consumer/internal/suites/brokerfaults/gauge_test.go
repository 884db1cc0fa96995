package brokerfaults_test

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/saramagroup"
	"github.com/assignkit/assignkit/internal/group/workload"
	sim "github.com/assignkit/assignkit/internal/testkit/fakecluster"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategies/load"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

func TestGaugeKeepsTheConstraints(t *testing.T) {
	for _, c := range []struct{ members, firstEligible int }{{4, 0}, {1, 0}, {1, 1}, {3, 1}} {
		within := strategy.ConstraintsFunc(func(*strategy.Table) strategy.Constraints {
			eligible := func(_, i int) bool { return i >= c.firstEligible }
			return strategy.Constraints{Limit: func(int) int { return 4 }, Eligible: eligible}
		})
		simulate(t, sim.Options{}, func(w *world) {
			w.CreateTopic(orders, 12)
			assignor := strategy.Cooperative(sticky.Assignor{Within: within})
			config := consumer.Config{MeasureLoad: true, Assignors: []strategy.Assignor{assignor}}
			var members []*service
			for range c.members {
				members = append(members, (&service{config: config}).start(w))
			}
			time.Sleep(2 * time.Minute)
			var gauges []float64
			for _, m := range members {
				if needed := m.Stats().Load.MembersNeeded; needed > 0 {
					gauges = append(gauges, needed)
				}
			}
			if !slices.Equal(gauges, []float64{3}) {
				t.Errorf("%+v: the members export %v; want one gauge of 3", c, gauges)
			}
		})
	}
}

func TestGaugeFollowsConstraintsThatChange(t *testing.T) {
	simulate(t, sim.Options{}, func(w *world) {
		w.CreateTopic(orders, 12)
		var limit atomic.Int32
		limit.Store(12)
		within := strategy.ConstraintsFunc(func(*strategy.Table) strategy.Constraints {
			return strategy.Constraints{Limit: func(int) int { return int(limit.Load()) }}
		})
		config := consumer.Config{MeasureLoad: true, Assignors: []strategy.Assignor{sticky.Assignor{Within: within}}}
		s := (&service{config: config}).start(w)
		time.Sleep(time.Minute)
		limit.Store(6)
		time.Sleep(30 * time.Second)
		w.expectNear("the members needed", s.Stats().Load.MembersNeeded, 2)
	})
}

// Three members share two partitions, so one of them writes no report.
func TestHangDoesNotRaiseTheGaugeToTheGroupsSize(t *testing.T) {
	tune.Slow(t)
	forEachService(t, func(w *world, s *service) {
		var hangUntil atomic.Pointer[time.Time]
		hangUntil.Store(new(time.Now()))
		s.config.MeasureLoad = true
		var members []*service
		for range 3 {
			m := &service{api: s.api, config: s.config, handle: oneAtATime(func(*consumer.Message) {
				time.Sleep(time.Until(*hangUntil.Load()))
			})}
			members = append(members, m.start(w))
			s.config.InstanceID = ""
		}
		expect := func(when string, least, most float64) {
			w.t.Helper()
			needed := 0.0
			for _, m := range members {
				needed = max(needed, m.Stats().Load.MembersNeeded)
			}
			if needed < least || needed > most {
				w.t.Errorf("%s: %.2f members needed, want %v to %v", when, needed, least, most)
			}
		}
		w.feed(80*time.Second, 2, 2)
		expect("before", 1, 1)
		hangUntil.Store(new(time.Now().Add(25 * time.Second)))
		w.feed(25*time.Second, 2, 2)
		expect("in the hang", 1, 2)
		w.feed(20*time.Second, 2, 2)
		time.Sleep(3 * time.Minute)
		expect("after", 1, 1)
	})
}

func TestFailuresAndDelaysAreMeasured(t *testing.T) {
	for name, c := range map[string]struct {
		err     func() error
		failing bool
	}{
		"retries":   {func() error { return errors.New("refused") }, true},
		"NotBefore": {func() error { return consumer.NotBefore(time.Now().Add(time.Hour)) }, false},
	} {
		for _, via := range []api{viaRun, viaBatch, "Workers"} {
			t.Run(name+"/"+string(via), func(t *testing.T) {
				simulate(t, sim.Options{}, func(w *world) {
					w.CreateTopic(orders, 1)
					s := &service{api: via, handle: func(context.Context, *consumer.Message) error { return c.err() }}
					s.config.MeasureLoad, s.config.Failure.Retries = true, -1
					if via == "Workers" {
						s.config.Workers = 2
					}
					s.start(w)
					w.feed(45*time.Second, 2)
					r := w.report(0)
					w.expectNear("the arrivals", r.Arrivals, 20)
					if r.Failing != c.failing || r.Waiting > 0 {
						w.t.Errorf("%+v", r)
					}
				})
			})
		}
	}
}

func TestAnUnreadablePartitionIsNotIdle(t *testing.T) {
	simulate(t, sim.Options{}, func(w *world) {
		w.CreateTopic(orders, 1)
		(&service{config: consumer.Config{MeasureLoad: true}}).start(w)
		w.feed(10*time.Second, 1)
		w.Ignore(kmsg.Fetch)
		w.feed(time.Minute, 1)
		if r := w.report(0); !r.Failing {
			t.Errorf("%+v", r)
		}
	})
}

func TestReportsCarryTheLogsEnd(t *testing.T) {
	simulate(t, sim.Options{}, func(w *world) {
		w.CreateTopic(orders, 1)
		s := (&service{config: consumer.Config{MeasureLoad: true}}).start(w)
		w.feed(10*time.Second, 1)
		err := s.Pause(at(0))
		if err != nil {
			t.Fatal(err)
		}
		w.feed(10*time.Second, 1)
		time.Sleep(workload.Refresh + 2*time.Second)
		got, want := w.Committed(reportGroup, at(0)).Offset, int64(len(w.Log(at(0)).Records))
		if got != want {
			t.Errorf("the report has the offset %d, want %d", got, want)
		}
	})
}

func TestARefusedReportGroupIsAskedLessOften(t *testing.T) {
	var commits atomic.Int32
	count := func(_ string, key kmsg.Key) {
		if key == kmsg.OffsetCommit {
			commits.Add(1)
		}
	}
	simulate(t, sim.Options{OnRequest: count}, func(w *world) {
		w.CreateTopic(orders, 1)
		w.RefuseCommits(kerr.GroupAuthorizationFailed.Code)
		s := (&service{config: consumer.Config{MeasureLoad: true, Commits: consumer.CommitManual}}).start(w)
		w.feed(5*time.Minute, 1)
		if n, needed := commits.Load(), s.Stats().Load.MembersNeeded; n > 20 || needed != 0 {
			t.Errorf("%d commits in five minutes, and %v members needed", n, needed)
		}
		w.RefuseCommits(0)
		w.feed(90*time.Second, 1)
		w.expectNear("the arrivals", w.report(0).Arrivals, 10)
	})
}

// A marker is a Sarama handler that takes 70 ms for a record.
type marker func(offset int64) bool

func (marker) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (marker) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (marks marker) ConsumeClaim(s sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for m := range claim.Messages() {
		time.Sleep(70 * time.Millisecond)
		if marks(m.Offset) {
			s.MarkMessage(m, "")
		}
	}
	return nil
}

// One record arrives every 100 ms, so no further record shows when the handler
// has finished.
func TestLoadOfHandlersThatOmitMarks(t *testing.T) {
	for name, c := range map[string]struct {
		marks       marker
		utilisation float64
		unmeasured  bool
	}{
		"all":         {func(int64) bool { return true }, 0.7, false},
		"all but one": {func(offset int64) bool { return offset != 50 }, 0.7, false},
		"every tenth": {func(offset int64) bool { return offset%10 == 9 }, 0.7, true},
		"none":        {func(int64) bool { return false }, 0, true},
	} {
		t.Run(name, func(t *testing.T) {
			tune.Sample(t)
			simulate(t, sim.Options{}, func(w *world) {
				w.CreateTopic(orders, 1)
				stats := startDropIn(w, c.marks)
				time.Sleep(10 * time.Second)
				for range 1500 {
					w.Produce(at(0), 1)
					time.Sleep(100 * time.Millisecond)
				}
				l := stats().Load
				w.expectNear("the utilisation", l.Utilisation, c.utilisation)
				if l.Partitions[0].Unmeasured != c.unmeasured || w.report(0).Unmeasured != c.unmeasured {
					t.Errorf("%+v", l)
				}
			})
		})
	}
}

func startDropIn(w *world, h marker) func() consumer.Stats {
	byLoad := []strategy.Assignor{load.Assignor{}}
	options := saramagroup.Options{Assignors: byLoad, Logger: slog.New(slog.DiscardHandler)}
	g, err := options.NewConsumerGroup([]string{sim.Bootstrap}, group, saramaConfig(w.NewClient("service")))
	if err != nil {
		w.t.Fatal(err)
	}
	w.t.Cleanup(func() { _ = g.Close() })
	go func() { _ = g.Consume(context.Background(), []string{orders}, h) }()
	return g.(saramagroup.Group).Stats
}
