package deploycheck

import (
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/metrics"
	"github.com/assignkit/assignkit/internal/testkit/fakecluster"
	"github.com/assignkit/assignkit/internal/testkit/tune"
)

// watch returns a function that scrapes a pod, and returns one gauge's values.
func (p *pod) watch() func(gauge string) []float64 {
	collector, registry := metrics.New(metrics.Config{Group: "billing"}), prometheus.NewPedanticRegistry()
	setup := errors.Join(collector.Watch(p.consumer), registry.Register(collector))
	return func(gauge string) (values []float64) {
		families, err := registry.Gather()
		if err != nil || setup != nil {
			p.w.t.Fatalf("scraping: %v, want no error", errors.Join(setup, err))
		}
		for _, f := range families {
			for _, m := range f.GetMetric() {
				if f.GetName() == "assignkit_consumer_"+gauge {
					values = append(values, m.GetGauge().GetValue())
				}
			}
		}
		return values
	}
}

// expectAll wants a value for each partition, from least to most.
func (w *world) expectAll(what string, values []float64, least, most float64) {
	w.t.Helper()
	inRange := 0
	for _, v := range values {
		if least <= v && v <= most {
			inRange++
		}
	}
	if inRange != w.partitions {
		w.t.Errorf("%s: %v, want %d values from %v to %v", what, values, w.partitions, least, most)
	}
}

func TestAgeRisesWhileRecordsWait(t *testing.T) {
	tune.Slow(t)
	withProtocols(t, func(w *world) {
		const age = "oldest_record_age_seconds"
		scrape := w.settled(1, "")[0].watch()
		time.Sleep(time.Second / 2)
		w.expectAll("at rest", scrape(age), 0, 0)
		w.locked(func() { w.work = func(int32) time.Duration { return 25 * time.Second } })
		time.Sleep(20 * time.Second)
		w.expectAll("after 20 s", scrape(age), 18, 21) // a Sarama handler has received the first record
		w.locked(func() { w.work = nil })
		time.Sleep(6 * time.Minute) // a Poll loop finishes the partitions in turn
		w.expectAll("afterwards", scrape(age), 0, 0)
	})
}

// The handler takes two records in three seconds, or delays each by two minutes.
func TestAgeOfABacklog(t *testing.T) {
	delayed := func(w *world) { w.work = func(int32) time.Duration { return 2 * time.Minute } }
	behind := func(w *world) { w.work = func(int32) time.Duration { return 3 * time.Second / 2 } }
	eachRollout(t, []string{"Workers", "Defer", "Run", "RunBatches", "Poll"}, func(w *world) {
		slowDown := behind
		if w.delivery == "Defer" {
			slowDown = delayed
		}
		w.configure = func(c *consumer.Config) { c.StuckAfter = time.Hour }
		began := time.Now() // record n is written n seconds later
		p := w.settled(1, "")[0]
		w.locked(func() { slowDown(w) })
		for range 30 {
			time.Sleep(30 * time.Second)
			for _, s := range p.consumer.Stats().Partitions {
				want := time.Since(began) - time.Duration(s.Position)*time.Second
				if got := time.Since(s.Oldest); (got - want).Abs() > want/10 {
					w.t.Fatalf("an age of %v, want %v", got, want)
				}
			}
		}
		w.locked(func() { w.work = nil })
	})
}

func TestPartitionsHaveSeriesWhileOnAssignFails(t *testing.T) {
	withProtocols(t, func(w *world) {
		scrape := w.startImage(image{fault: retriesLoad}).watch()
		time.Sleep(10 * time.Second)
		began := float64(time.Now().Unix())
		scrape("")
		time.Sleep(6 * time.Minute)
		w.expectAll("the last progress", scrape("last_progress_timestamp_seconds"), began, began+1)
	})
}

func TestRefusedJoinsAreLogged(t *testing.T) {
	for key, protocol := range map[kmsg.Key]consumer.GroupProtocol{
		kmsg.FindCoordinator: consumer.GroupProtocolClassic, kmsg.JoinGroup: consumer.GroupProtocolClassic,
		kmsg.SyncGroup: consumer.GroupProtocolClassic, kmsg.ConsumerGroupHeartbeat: consumer.GroupProtocolConsumer,
	} {
		var refusing atomic.Bool
		s := small
		s.configure = func(c *consumer.Config) { c.GroupProtocol = protocol }
		s.brokers.Intercept = func(r fakecluster.Request) fakecluster.Fault {
			return fakecluster.Fault{Refuse: refusing.Load() && kmsg.Key(r.Body.Key()) == key}
		}
		simulate(t, s, func(w *world) {
			refusing.Store(true)
			p := w.start("")
			time.Sleep(75 * time.Second)
			refusing.Store(false)
			time.Sleep(time.Minute)
			w.expectOwned(w.partitions, p)
			if n := p.logged(`"joining the group failed; retrying" group=billing request=` + key.Name()); n != 3 {
				t.Errorf("%s: %d warnings in 75 s, want 3", key.Name(), n)
			}
		})
	}
}

func TestRejectedMemberNamesBothAssignors(t *testing.T) {
	simulate(t, small, func(w *world) {
		w.settled(1, "")
		w.spec = "rules:testdata/limit.yaml"
		p := w.start("")
		<-p.ended
		const want = `it offers ["cooperative-limited"], and the group uses "cooperative-sticky"`
		if !errors.Is(p.err, consumer.ErrNoCommonAssignor) || !strings.Contains(p.err.Error(), want) {
			t.Errorf("Run returns %v, want ErrNoCommonAssignor with %s", p.err, want)
		}
	})
}
