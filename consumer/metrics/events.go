package metrics

import (
	"cmp"
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/groupmetrics"
	"github.com/assignkit/assignkit/internal/group/rejoin"
	"github.com/assignkit/assignkit/strategy"
)

// Known label values. Any other value is counted as "other".
var (
	blockingValues = []string{"assign", "revoke", lost, other} // the group does not wait for OnPrepare or OnDiscard
	nextValues     = []string{"retry", "split", "dead_letter", "skip", "stop", other}
	stuckValues    = []string{kept, lost}
)

const (
	other = groupmetrics.Other
	kept  = "kept"
	lost  = "lost"
)

// events holds the metrics that events update. It is safe for concurrent use.
type events struct {
	group *groupmetrics.Set

	callbackBlocked *prometheus.CounterVec
	commitFailures  prometheus.Counter
	handlerFailures *prometheus.CounterVec
	handlerStuck    *prometheus.CounterVec
	drainTimeouts   prometheus.Counter

	readFailures, fetchRestarts, brokerFailures, leaderMoves prometheus.Counter
	outOfRange, topicsRecreated                              prometheus.Counter
	groupProblems                                            prometheus.Counter
	truncations, throttleSeconds                             prometheus.Counter
	coordinatorLosses, sentinelFailures                      prometheus.Counter
}

func newEvents(labels groupmetrics.Labels) events {
	counter, counterVec := labels.Counter, labels.CounterVec
	return events{
		group: groupmetrics.New(labels, rejoin.Causes),

		callbackBlocked: counterVec("callback_blocked_total",
			"Reports of a callback blocking the group for at least half of the rebalance timeout.", "callback",
			blockingValues),

		commitFailures: counter("commit_failures_total",
			"Automatic offset commits that failed and will not be retried, counted per partition."),
		handlerFailures: counterVec("handler_failures_total", "Handler failures, by the action taken next.", "next",
			nextValues),
		handlerStuck: counterVec("handler_stuck_total",
			"Reports of stuck handlers, by whether the partition was kept or lost.", "outcome", stuckValues),
		drainTimeouts: counter("drain_timeouts_total",
			"Handlers and polls that did not return in time when their partition was revoked."),

		readFailures:    counter("read_failures_total", "Times that fetching a partition started to fail."),
		fetchRestarts:   counter("fetch_restarts_total", "Restarts of a stalled partition fetch."),
		brokerFailures:  counter("broker_failures_total", "Times that fetching from a broker started to fail."),
		leaderMoves:     counter("leader_moves_total", "Partition leader changes."),
		outOfRange:      counter("offset_out_of_range_total", "Times that a fetch offset was out of range."),
		truncations:     counter("log_truncations_total", "Log truncations that removed records already fetched."),
		throttleSeconds: counter("throttle_seconds_total", "Time that quotas delayed fetches, summed over brokers."),
		topicsRecreated: counter("topics_recreated_total", "Times that a topic was deleted and recreated."),

		sentinelFailures: counter("sentinel_failures_total",
			"Times that a sentinel process failed to start, exited or stopped responding."),
		groupProblems: counter("group_problems_total",
			"Problems with the membership that did not end Run, such as a refused join."),
		coordinatorLosses: counter("coordinator_losses_total",
			"Times that the group coordinator became unreachable or moved."),
	}
}

func (e *events) all() []prometheus.Collector {
	return []prometheus.Collector{
		e.group, e.callbackBlocked, e.commitFailures, e.handlerFailures, e.handlerStuck, e.drainTimeouts,
		e.readFailures, e.fetchRestarts, e.brokerFailures, e.leaderMoves, e.outOfRange, e.topicsRecreated,
		e.coordinatorLosses, e.sentinelFailures, e.truncations, e.throttleSeconds, e.groupProblems,
	}
}

func (e *events) describe(out chan<- *prometheus.Desc) {
	for _, c := range e.all() {
		c.Describe(out)
	}
}

func (e *events) collect(out chan<- prometheus.Metric) {
	for _, c := range e.all() {
		c.Collect(out)
	}
}

// count updates the metrics for an event. It ignores unknown or incomplete
// events.
func (e *events) count(event consumer.Event) {
	switch v := event.(type) {
	case consumer.RebalanceEnded:
		e.group.Rebalanced(v.Cause, v.Took)
		e.group.Assigned(cmp.Or(v.Decision, &consumer.Decision{}).Assignment)
	case consumer.PartitionsUnassigned:
		e.group.Unassigned(strategy.Count(v.Partitions))
	case consumer.AssignorReplaced:
		e.group.Replaced(v.Replaced)
	case consumer.CallbackReturned:
		e.group.CallbackReturned(v.Callback, strategy.Count(v.Partitions), v.Took, v.Err)
	case consumer.CallbackBlocked:
		e.callbackBlocked.WithLabelValues(groupmetrics.OneOf(v.Callback, blockingValues)).Inc()
	case consumer.CommitFailed:
		if v.Err != nil {
			e.commitFailures.Add(float64(len(v.Err.Failed)))
		}
	case consumer.HandlerFailed:
		next := groupmetrics.OneOf(strings.ReplaceAll(v.Next, " ", "_"), nextValues)
		e.handlerFailures.WithLabelValues(next).Inc()
	case consumer.HandlerStuck:
		was := kept
		if v.Lost {
			was = lost
		}
		e.handlerStuck.WithLabelValues(was).Inc()
	case consumer.HandlerCancelled, consumer.PollerSlow:
		e.drainTimeouts.Inc()
	case consumer.AssignorFailed:
		e.group.AssignorFailed()
	case consumer.SignalTrouble:
		// An event without an error reports a recovery.
		if v.Err != nil {
			e.group.SignalFailed()
		}
	case consumer.SignalMissing:
		e.group.SignalMissing()
	case consumer.SentinelTrouble:
		if v.Err != nil {
			e.sentinelFailures.Inc()
		}
	case consumer.GroupTrouble:
		e.groupProblems.Inc()
	case consumer.CoordinatorLost:
		e.coordinatorLosses.Inc()
	default:
		e.countReading(event)
	}
}

// countReading counts the events about fetching, such as broker failures and
// log truncations.
func (e *events) countReading(event consumer.Event) {
	switch v := event.(type) {
	case consumer.ReadTrouble:
		if v.Err != nil {
			e.readFailures.Inc()
		}
	case consumer.BrokerTrouble:
		if v.Err != nil {
			e.brokerFailures.Inc()
		}
	case consumer.FetchRestarted:
		e.fetchRestarts.Inc()
	case consumer.LeaderMoved:
		e.leaderMoves.Inc()
	case consumer.OffsetOutOfRange:
		e.outOfRange.Inc()
	case consumer.LogTruncated:
		e.truncations.Inc()
	case consumer.Throttled:
		e.throttleSeconds.Add(max(0, v.For).Seconds())
	case consumer.TopicRecreated:
		e.topicsRecreated.Inc()
	}
}
