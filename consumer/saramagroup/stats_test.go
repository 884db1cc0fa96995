package saramagroup_test

import (
	"context"
	"errors"
	"math"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/health"
	"github.com/assignkit/assignkit/consumer/saramagroup"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategies/load"
	"github.com/assignkit/assignkit/strategy"
)

func statusOf(h http.Handler) int {
	response := httptest.NewRecorder()
	h.ServeHTTP(response, httptest.NewRequest(http.MethodGet, "/", nil))
	return response.Code
}

// expectState checks a group's state, and what the probes make of it.
func (r *simulation) expectState(when string, g saramagroup.Group, state string) {
	r.Helper()
	r.equal("group "+when, g.Stats().Group, r.name)
	r.equal("state "+when, g.Stats().State, state)
	running := state == "stable"
	err := g.Ready()
	if running && err != nil || !running && !errors.Is(err, consumer.ErrNotRunning) {
		r.Errorf("Ready %s = %v, want nil if stable, and else %v", when, err, consumer.ErrNotRunning)
	}
	r.equal("ready "+when, statusOf(health.Ready(g)) == http.StatusOK, running)
	r.equal("live "+when, statusOf(health.Live(g)) == http.StatusOK, state != "ended")
	r.equal("status "+when, statusOf(health.Status(g, nil)), http.StatusOK)
}

// lags returns the lag of each partition that is being read.
func lags(g saramagroup.Group) (list []int64) {
	for _, p := range g.Stats().Partitions {
		lag, _ := p.Lag()
		list = append(list, lag)
	}
	return list
}

func TestStatsAndReady(t *testing.T) {
	inEveryMode(t, 1, func(r *simulation) {
		r.produce(0, 10)
		g := r.group("a").(saramagroup.Group)
		r.expectState("before Consume", g, "down")
		r.equal("lag before Consume", lags(g), "[]")

		h := &handler{consume: func(s session, c claim) error {
			for range 3 {
				s.MarkMessage(<-c.Messages(), "")
			}
			time.Sleep(time.Second)
			r.expectState("in a session", g, "stable")
			r.equal("member", g.Stats().Member, s.MemberID())
			r.equal("lag with buffered records", lags(g), []int{len(c.Messages())})
			g.PauseAll()
			r.equal("paused after PauseAll", g.Stats().Partitions[0].Paused, true)
			g.ResumeAll()
			return nil
		}}
		r.consume(r.Context(), g, h)
		r.expectState("between sessions", g, "stable")
		r.equal("lag between sessions", lags(g), "[7]")
		r.equal("paused between sessions", g.Stats().Partitions[0].Paused, false)
		time.Sleep(time.Minute)
		r.expectState("between members", g, "down")
		r.consume(r.Context(), g, h)
		r.must(g.Close())
		r.expectState("after Close", g, "ended")
		r.equal("lag after Close", lags(g), "[]")
	})
}

func TestStatusShowsAFailingHandler(t *testing.T) {
	inEveryMode(t, 1, func(r *simulation) {
		r.produce(0, 3)
		var recovered atomic.Bool
		g := r.start("a", &handler{consume: func(s session, c claim) error {
			for m := range c.Messages() {
				if !recovered.Load() {
					return errors.New("the database is down")
				}
				s.MarkMessage(m, "")
			}
			return nil
		}}).(saramagroup.Group)
		shown := func() bool {
			page := httptest.NewRecorder()
			health.Status(g, nil).ServeHTTP(page, httptest.NewRequest(http.MethodGet, "/", nil))
			return strings.Contains(page.Body.String(), "/0: error (see the log)")
		}
		time.Sleep(15 * time.Second)
		r.equal("error shown while the handler fails", shown(), true)
		recovered.Store(true)
		time.Sleep(5 * time.Second)
		r.equal("error shown after the recovery", shown(), false)
	})
}

// The handler needs 7 ms for a record, and 100 records arrive each second.
func TestUtilisation(t *testing.T) {
	tune.Slow(t)
	for name, burst := range map[string]int{"single records": 1, "bursts": 10, "more than the buffer": 400} {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			r := newSimulation(t, saramagroup.Options{Assignors: []strategy.Assignor{load.Assignor{}}}, 1)
			var seen tally
			h := seen.marking(7 * time.Millisecond)
			g := r.start("a", h).(saramagroup.Group)
			r.await(h, "claim", 1)
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			for ctx.Err() == nil {
				r.produce(0, burst)
				time.Sleep(time.Duration(burst) * 10 * time.Millisecond)
			}
			got := g.Stats().Load
			if got == nil || math.Abs(got.Utilisation-0.7) > 0.1 {
				t.Errorf("load = %+v, want a utilisation of 0.7", got)
			}
		})
	}
}

func TestPausedPartitionsKeepTheirPositionInARebalance(t *testing.T) {
	for name, balance := range map[string]func() sarama.BalanceStrategy{
		"range": sarama.NewBalanceStrategyRange, "sticky": sarama.NewBalanceStrategySticky,
		"cooperative": sarama.NewBalanceStrategyCooperativeSticky,
	} {
		t.Run(name, func(t *testing.T) {
			inEveryMode(t, 4, func(r *simulation) {
				r.adjust = func(c *sarama.Config) {
					c.Consumer.Group.Rebalance.GroupStrategies = []sarama.BalanceStrategy{balance()}
				}
				produce := func() {
					for p := range int32(4) {
						r.produce(p, 5)
					}
					time.Sleep(20 * time.Second)
				}
				var seen tally
				a := r.start("a", seen.marking(0)).(saramagroup.Group)
				b := r.start("b", seen.marking(0))
				time.Sleep(20 * time.Second)
				produce()
				a.PauseAll()
				produce()

				r.must(b.Close())
				time.Sleep(20 * time.Second)

				var paused [][2]int64
				for _, p := range a.Stats().Partitions {
					if lag, _ := p.Lag(); p.Paused {
						paused = append(paused, [2]int64{p.Position, lag})
					}
				}
				r.equal("positions and lags of the paused partitions", paused, "[[5 5] [5 5]]")
			})
		})
	}
}
