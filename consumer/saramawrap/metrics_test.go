package saramawrap_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/assignkit/assignkit/callbacks"
	consumermetrics "github.com/assignkit/assignkit/consumer/metrics"
	"github.com/assignkit/assignkit/consumer/saramawrap/metrics"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategy"
)

// A scraper reads one member's metrics.
type scraper struct {
	*rig
	registry *prometheus.Registry
}

func (r *rig) measured(s setup) (setup, scraper) {
	m := metrics.New(metrics.Config{Group: r.name})
	registry := prometheus.NewPedanticRegistry()
	r.must(registry.Register(m))
	s.Metrics = m
	return s, scraper{r, registry}
}

// text returns the metrics without their prefix and their common labels.
func (s scraper) text() string {
	page := httptest.NewRecorder()
	handler := promhttp.HandlerFor(s.registry, promhttp.HandlerOpts{})
	handler.ServeHTTP(page, httptest.NewRequestWithContext(s.Context(), http.MethodGet, "/metrics", nil))
	if page.Code != http.StatusOK {
		s.Fatalf("the scrape got %s, want metrics", page.Body)
	}

	group := fmt.Sprintf("group=%q", s.name)
	shorten := strings.NewReplacer("assignkit_consumer_", "", `client="",`, "", group+",", "", group, "")
	return strings.NewReplacer(",}", "}", "{}", "").Replace(shorten.Replace(page.Body.String()))
}

func (s scraper) await(lines ...string) {
	s.Helper()
	defer func() {
		if s.Failed() {
			s.Log(s.text())
		}
	}()
	for _, line := range lines {
		embeddedtest.Eventually(s, line, func() bool { return strings.Contains(s.text(), "\n"+line+"\n") })
	}
}

func TestMetricsOfRebalancesAndCallbacks(t *testing.T) {
	inBothWays(t, 4, func(r *rig) {
		s, leader := r.measured(with(cooperativeSticky))
		s.Callbacks = callbacks.Funcs{
			OnRevoke: func(context.Context, *callbacks.Revocation) error { return errStore },
			OnLost:   func(context.Context, *callbacks.Loss) error { return nil },
		}
		a := r.start("a", s)
		r.settle(a)
		b := r.start("b", with(cooperativeSticky))
		_, generation := r.settle(a, b)
		r.must(a.rejoin())
		r.awaitGeneration(generation+1, a, b)

		leader.await(
			`rebalances_total{reason="first_join"} 1`, `rebalances_total{reason="group"} 1`,
			`rebalances_total{reason="other"} 1`, `rebalance_duration_seconds_count 3`,
			`moved_partitions_total{change="assigned"} 8`, `moved_partitions_total{change="revoked"} 6`,
			`callback_duration_seconds_count{callback="assign"} 3`, `callback_failures_total{callback="revoke"} 2`,
			"assignor_failures_total 0", "assignor_replaced 0",
		)
	})
}

func TestMetricsOfACooperativeGroup(t *testing.T) {
	inBothWays(t, 4, func(r *rig) {
		s, leader := r.measured(cooperatively(with(cooperativeSticky)))
		r.settle(r.start("a", s))
		r.start("b", cooperatively(with(cooperativeSticky)))

		leader.await(`rebalances_total{reason="first_join"} 1`, `rebalances_total{reason="group"} 2`)
	})
}

func TestMetricsOfAPolicy(t *testing.T) {
	inBothWays(t, 2, func(r *rig) {
		p := r.newPolicy("partition.number == 0")
		s, leader := r.measured(p.member("gold"))
		r.start("a", s)
		leader.await("unassigned_partitions 1", "policy_rejected 1")

		p.write("true")
		leader.await(`rebalances_total{reason="policy"} 1`, "unassigned_partitions 0", "policy_rejected 0")
	})
}

func TestMetricsOfARejectedEdit(t *testing.T) {
	inBothWays(t, 2, func(r *rig) {
		p := r.newPolicy("true")
		s, leader := r.measured(p.member("gold"))
		a := r.start("a", s)
		r.settle(a)
		leader.await("policy_rejected 0")

		p.write("false")
		leader.await("policy_rejected 1")

		a.stop()
		if text := leader.text(); strings.Contains(text, "policy_rejected") {
			r.Errorf("after Close, got\n%s\nwant no policy", text)
		}
	})
}

func TestMetricsOfAFailingAssignorAndSignal(t *testing.T) {
	inBothWays(t, 2, func(r *rig) {
		broken := strategy.Choose("broken", func(strategy.Choice) *strategy.Member { panic("out of order") })
		s, leader := r.measured(with(strategy.WithSignals(broken, "mood")))
		s.Signals.Timeout = embeddedtest.Patience
		s.Signals.Measure = []strategy.Signal{{
			Name:       "mood",
			Partitions: func(context.Context, []strategy.Topic) (map[string][]float64, error) { return nil, errStore },
		}}
		r.start("a", s)

		leader.await("assignor_failures_total 1", "signal_failures_total 1", "signals_missing_total 1")
	})
}

func TestCollectorServesOneOpenMember(t *testing.T) {
	r := newRig(t, 1, 0)
	s, member := r.measured(with(cooperativeSticky))
	a := r.start("a", s)
	r.settle(a)

	_, err := s.NewConsumerGroup(r.addrs, r.name, r.config())
	if err == nil || !strings.Contains(err.Error(), "metrics.Config.Client") {
		t.Errorf("a second group got %v, want advice to use another collector", err)
	}

	a.stop()
	r.start("b", s)
	member.await(`rebalances_total{reason="first_join"} 2`)

	// Prometheus refuses metrics of one name whose help or labels differ.
	r.must(member.registry.Register(consumermetrics.New(consumermetrics.Config{Group: "audit"})))
	member.text()
}
