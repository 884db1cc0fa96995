package groupmetrics

import (
	"errors"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assignkit/assignkit/internal/host/edit"
	"github.com/assignkit/assignkit/strategy"
)

// ErrNoGroup fails the registration of a collector that has no group.
var ErrNoGroup = errors.New("metrics: no group name; set Config.Group to the consumer's group ID")

var (
	callbackValues = []string{"assign", "revoke", "lost", "prepare", "discard", Other}
	changes        = map[string]string{"assign": "assigned", "revoke": "revoked", "lost": "lost"} // by callback
)

// A Set holds one member's metrics. It is safe for concurrent use.
type Set struct {
	reasons []string

	rebalances, moved, callbackFailures              *prometheus.CounterVec
	rebalanceSeconds                                 prometheus.Histogram
	callbackSeconds                                  *prometheus.HistogramVec
	assignorFailures, signalFailures, signalsMissing prometheus.Counter

	// These gauges describe the last rebalance.
	unassigned, replaced prometheus.Gauge
	allowedUnread        *prometheus.GaugeVec

	policy, policyRejected, signalFailing *prometheus.Desc
}

// New returns the metrics of a member, whose rebalances have these causes.
func New[Cause ~string](l Labels, causes []Cause) *Set {
	var reasons []string
	for _, c := range causes {
		reasons = append(reasons, string(c))
	}

	s := &Set{
		reasons: reasons,
		rebalances: l.CounterVec("rebalances_total",
			"Rebalances that this member completed, by its reason for joining.", "reason", reasons),
		rebalanceSeconds: prometheus.NewHistogram(l.histogramOpts("rebalance_duration_seconds",
			"Time from detecting a rebalance until its callbacks returned.")),
		moved: l.CounterVec("moved_partitions_total", "Partitions passed to callbacks as assigned, revoked or lost.",
			"change", []string{"assigned", "revoked", "lost"}),
		callbackSeconds: prometheus.NewHistogramVec(l.histogramOpts("callback_duration_seconds",
			"Duration of rebalance callbacks."), []string{"callback"}),
		callbackFailures: l.CounterVec("callback_failures_total",
			"Callbacks that returned an error, panicked or were abandoned.", "callback", callbackValues),

		assignorFailures: l.Counter("assignor_failures_total",
			"Assignor results that were discarded while this member led the group."),
		signalFailures: l.Counter("signal_failures_total",
			"Times that measuring a signal started to fail, fully or partly."),
		signalsMissing: l.Counter("signals_missing_total",
			"Signals that were fully or partly missing when this member computed an assignment."),

		unassigned: prometheus.NewGauge(prometheus.GaugeOpts(l.opts("unassigned_partitions",
			"Partitions that this member, as the leader, left without an owner."))),
		allowedUnread: prometheus.NewGaugeVec(prometheus.GaugeOpts(l.opts("allowed_unread_partitions",
			"Partitions that this member, as the leader, left without an owner as the policy intends.")),
			[]string{"topic"}),
		replaced: prometheus.NewGauge(prometheus.GaugeOpts(l.opts("assignor_replaced",
			"1 while the broker assigns the group in place of the members' assignor."))),

		policy: l.Desc("policy_info", "1, with the version of the member's rules or plugin. "+
			"The leader also names the version that decided.", "version", "decided"),
		policyRejected: l.Desc("policy_rejected",
			"1 while the latest rules or plugin are refused or rejected, fail, or leave partitions unread."),
		signalFailing: l.Desc("signal_failing",
			"1 while this member, as the leader, fails to measure the signal, fully or partly.", "signal"),
	}

	for _, v := range callbackValues {
		s.callbackSeconds.WithLabelValues(v)
	}
	return s
}

func (s *Set) all() []prometheus.Collector {
	return []prometheus.Collector{
		s.rebalances, s.rebalanceSeconds, s.moved, s.callbackSeconds, s.callbackFailures,
		s.assignorFailures, s.signalFailures, s.signalsMissing, s.unassigned, s.allowedUnread, s.replaced,
	}
}

// Describe describes what Collect, CollectPolicy and CollectFailing send.
func (s *Set) Describe(out chan<- *prometheus.Desc) {
	for _, c := range s.all() {
		c.Describe(out)
	}
	out <- s.policy
	out <- s.policyRejected
	out <- s.signalFailing
}

// Collect sends the metrics that events update.
func (s *Set) Collect(out chan<- prometheus.Metric) {
	for _, c := range s.all() {
		c.Collect(out)
	}
}

// CollectPolicy sends the gauges of a policy, unless it is nil.
func (s *Set) CollectPolicy(out chan<- prometheus.Metric, p *edit.Status) {
	if p != nil {
		out <- prometheus.MustNewConstMetric(s.policy, prometheus.GaugeValue, 1, Text(p.Version), Text(p.Decided))
		out <- prometheus.MustNewConstMetric(s.policyRejected, prometheus.GaugeValue, OneIf(p.Err != nil))
	}
}

// CollectFailing sends a gauge for each signal that fails.
func (s *Set) CollectFailing(out chan<- prometheus.Metric, signals []string) {
	for _, signal := range signals {
		out <- prometheus.MustNewConstMetric(s.signalFailing, prometheus.GaugeValue, 1, Text(signal))
	}
}

// Rebalanced counts a completed rebalance.
func (s *Set) Rebalanced(cause string, took time.Duration) {
	s.rebalances.WithLabelValues(OneOf(cause, s.reasons)).Inc()
	s.rebalanceSeconds.Observe(max(0, took).Seconds())
}

// Assigned takes the assignment in effect, or nil if another member has led.
func (s *Set) Assigned(a *strategy.Assignment) {
	s.allowedUnread.Reset()
	if a == nil {
		s.unassigned.Set(0)
		return
	}

	unassigned := 0
	for _, u := range a.Unassigned {
		switch {
		case u.Intended:
			s.allowedUnread.WithLabelValues(Text(u.Topic)).Inc()
		case u.Reason != strategy.ReasonWithheld:
			unassigned++
		}
	}
	s.Unassigned(unassigned)
}

// Unassigned sets how many partitions the last rebalance has left without an owner.
func (s *Set) Unassigned(partitions int) { s.unassigned.Set(float64(partitions)) }

// CallbackReturned counts a callback. It counts moved partitions too, because no
// rebalance follows the revocation at shutdown.
func (s *Set) CallbackReturned(callback string, partitions int, took time.Duration, err error) {
	callback = OneOf(callback, callbackValues)
	s.callbackSeconds.WithLabelValues(callback).Observe(max(0, took).Seconds())
	if err != nil {
		s.callbackFailures.WithLabelValues(callback).Inc()
	}
	if change := changes[callback]; change != "" {
		s.moved.WithLabelValues(change).Add(float64(partitions))
	}
}

// Replaced says whether the broker assigns in place of the members' assignor.
func (s *Set) Replaced(replaced bool) { s.replaced.Set(OneIf(replaced)) }

// AssignorFailed counts a result that was not used.
func (s *Set) AssignorFailed() { s.assignorFailures.Inc() }

// SignalFailed counts a signal that has started to fail.
func (s *Set) SignalFailed() { s.signalFailures.Inc() }

// SignalMissing counts a signal that an assignment has lacked.
func (s *Set) SignalMissing() { s.signalsMissing.Inc() }
