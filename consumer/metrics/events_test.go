package metrics_test

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"
	"pgregory.net/rapid"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/metrics"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategy"
)

func list(topic string, partitions ...int32) []strategy.TopicPartitions {
	return []strategy.TopicPartitions{{Topic: topic, Partitions: partitions}}
}

// failed returns a commit error for n partitions.
func failed(n int) *callbacks.CommitError {
	e := &callbacks.CommitError{Failed: map[strategy.TopicPartition]error{}}
	for p := range n {
		e.Failed[strategy.TopicPartition{Topic: "orders", Partition: int32(p)}] = errors.New("no")
	}
	return e
}

// allowingUnread returns a rebalance that leaves two partitions of a topic unread,
// and one of them on purpose.
func allowingUnread(topic string) consumer.RebalanceEnded {
	unread := []strategy.Unassigned{{Topic: topic, Intended: true}, {Topic: topic, Partition: 1}}
	return consumer.RebalanceEnded{Decision: &consumer.Decision{Assignment: &strategy.Assignment{Unassigned: unread}}}
}

// TestEvents checks the metrics for each kind of event.
func TestEvents(t *testing.T) {
	for _, test := range []struct {
		name   string
		events []consumer.Event
		want   map[string]float64 // series of one metric that are not 0
	}{
		{"rebalances_total", []consumer.Event{
			consumer.RebalanceBegan{Cause: "topics"}, // a rebalance is counted only when it ends
			consumer.RebalanceEnded{Cause: "first_join"}, consumer.RebalanceEnded{Cause: "topics"},
			consumer.RebalanceEnded{Cause: "topics"}, consumer.RebalanceEnded{Cause: "lunch"}, consumer.RebalanceEnded{},
		}, map[string]float64{"reason=first_join": 1, "reason=topics": 2, "reason=other": 2}},
		{"unassigned_partitions", []consumer.Event{
			consumer.PartitionsUnassigned{Partitions: list("orders", 0)}, consumer.RebalanceEnded{},
			consumer.PartitionsUnassigned{Partitions: list("orders", 1, 2)},
		}, map[string]float64{"": 2}},
		{"allowed_unread_partitions", []consumer.Event{allowingUnread("orders"), allowingUnread("audit")},
			map[string]float64{"topic=audit": 1}},
		{"assignor_replaced", []consumer.Event{consumer.AssignorReplaced{Replaced: true}, consumer.RebalanceEnded{}},
			map[string]float64{"": 1}},
		{"rebalance_duration_seconds", []consumer.Event{consumer.RebalanceEnded{Took: time.Second}, consumer.RebalanceEnded{Took: time.Minute}},
			map[string]float64{"": 2}},
		{"moved_partitions_total", []consumer.Event{
			consumer.CallbackReturned{Callback: "assign", Partitions: append(list("orders", 0, 1), list("payments", 0)...)},
			consumer.CallbackReturned{Callback: "revoke", Partitions: list("orders", 1)},
			consumer.CallbackReturned{Callback: "lost", Partitions: list("orders", 0)},
			consumer.CallbackReturned{Callback: "prepare", Partitions: list("orders", 2)}, // not counted as a move
			consumer.CallbackReturned{Callback: "discard", Partitions: list("orders", 2)},
			consumer.CallbackReturned{Callback: "siesta", Partitions: list("orders", 0)},
		}, map[string]float64{"change=assigned": 3, "change=revoked": 1, "change=lost": 1}},
		{"callback_duration_seconds", []consumer.Event{
			consumer.CallbackReturned{Callback: "assign"}, consumer.CallbackReturned{Callback: "revoke"}, consumer.CallbackReturned{Callback: "revoke"},
			consumer.CallbackReturned{Callback: "prepare"}, consumer.CallbackReturned{Callback: "discard"},
		}, map[string]float64{
			"callback=assign": 1, "callback=revoke": 2, "callback=prepare": 1, "callback=discard": 1,
		}},
		{"callback_failures_total", []consumer.Event{
			consumer.CallbackReturned{Callback: "assign"}, consumer.CallbackReturned{Callback: "revoke", Err: errors.New("no")},
			consumer.CallbackReturned{Callback: "prepare", Err: errors.New("no")},
			consumer.CallbackReturned{Callback: "discard", Err: errors.New("no")},
		}, map[string]float64{"callback=revoke": 1, "callback=prepare": 1, "callback=discard": 1}},
		{"callback_blocked_total", []consumer.Event{consumer.CallbackBlocked{Callback: "revoke"}, consumer.CallbackBlocked{Callback: "siesta"}},
			map[string]float64{"callback=revoke": 1, "callback=other": 1}},
		{"commit_failures_total", []consumer.Event{consumer.CommitFailed{Err: failed(3)}, consumer.CommitFailed{}}, map[string]float64{"": 3}},
		{"handler_failures_total", []consumer.Event{
			consumer.HandlerFailed{Next: "retry"}, consumer.HandlerFailed{Next: "retry"}, consumer.HandlerFailed{Next: "dead letter"},
			consumer.HandlerFailed{Next: "skip"}, consumer.HandlerFailed{Next: "stop"}, consumer.HandlerFailed{Next: "pray"},
		}, map[string]float64{"next=retry": 2, "next=dead_letter": 1, "next=skip": 1, "next=stop": 1, "next=other": 1}},
		{"handler_stuck_total", []consumer.Event{consumer.HandlerStuck{}, consumer.HandlerStuck{Lost: true}, consumer.HandlerReturned{}},
			map[string]float64{"outcome=kept": 1, "outcome=lost": 1}},
		{"drain_timeouts_total", []consumer.Event{consumer.HandlerStuck{Lost: true}, consumer.HandlerCancelled{}, consumer.PollerSlow{}}, map[string]float64{"": 2}},
		{"read_failures_total", []consumer.Event{consumer.ReadTrouble{Err: errors.New("no")}, consumer.ReadTrouble{}}, map[string]float64{"": 1}},
		{"offset_out_of_range_total", []consumer.Event{consumer.OffsetOutOfRange{}}, map[string]float64{"": 1}},
		{"log_truncations_total", []consumer.Event{
			consumer.LogTruncated{Wanted: 9, Diverged: 4, Next: 4}, consumer.LogTruncated{Next: -1},
			consumer.OffsetOutOfRange{},
		}, map[string]float64{"": 2}},
		{"throttle_seconds_total", []consumer.Event{
			consumer.Throttled{Broker: 1, For: 2 * time.Second}, consumer.Throttled{Broker: 2, For: time.Second / 2},
			consumer.Throttled{For: -time.Second},
		}, map[string]float64{"": 2.5}},
		{"fetch_restarts_total", []consumer.Event{consumer.FetchRestarted{}}, map[string]float64{"": 1}},
		{"broker_failures_total", []consumer.Event{consumer.BrokerTrouble{Err: errors.New("no")}, consumer.BrokerTrouble{}}, map[string]float64{"": 1}},
		{"leader_moves_total", []consumer.Event{consumer.LeaderMoved{}}, map[string]float64{"": 1}},
		{"topics_recreated_total", []consumer.Event{consumer.TopicRecreated{}}, map[string]float64{"": 1}},
		{"assignor_failures_total", []consumer.Event{consumer.AssignorFailed{}}, map[string]float64{"": 1}},
		{"signal_failures_total", []consumer.Event{consumer.SignalTrouble{Err: errors.New("no")}, consumer.SignalTrouble{}}, map[string]float64{"": 1}},
		{"signals_missing_total", []consumer.Event{consumer.SignalMissing{}}, map[string]float64{"": 1}},
		{"sentinel_failures_total", []consumer.Event{consumer.SentinelTrouble{Err: errors.New("no")}, consumer.SentinelTrouble{}}, map[string]float64{"": 1}},
		{"group_problems_total", []consumer.Event{consumer.GroupTrouble{Err: errors.New("no")}},
			map[string]float64{"": 1}},
		{"coordinator_losses_total", []consumer.Event{consumer.CoordinatorLost{}, consumer.CoordinatorFound{}}, map[string]float64{"": 1}},
	} {
		t.Run(test.name, func(t *testing.T) {
			m := metrics.New(metrics.Config{Group: "g"})
			reg := prometheus.NewPedanticRegistry()
			reg.MustRegister(m)
			for _, e := range test.events {
				m.Observe(e)
			}
			got := series(t, reg, test.name)
			if len(got) == 0 {
				t.Fatal("there is no such metric")
			}
			maps.DeleteFunc(got, func(_ string, v float64) bool { return v == 0 })
			if !maps.Equal(got, test.want) {
				t.Errorf("%v, want %v", got, test.want)
			}
		})
	}
}

// TestText checks the exposition format.
func TestText(t *testing.T) { embeddedtest.Virtual(t, testText) }

func testText(t *testing.T) {
	m := metrics.New(metrics.Config{Group: "billing", Client: "a"})
	m.Observe(consumer.RebalanceEnded{Cause: "unknown_member", Took: 20 * time.Millisecond})
	want := `
# HELP assignkit_consumer_rebalance_duration_seconds Time from detecting a rebalance until its callbacks returned.
# TYPE assignkit_consumer_rebalance_duration_seconds histogram
assignkit_consumer_rebalance_duration_seconds_bucket{client="a",group="billing",le="0.001"} 0
assignkit_consumer_rebalance_duration_seconds_bucket{client="a",group="billing",le="0.01"} 0
assignkit_consumer_rebalance_duration_seconds_bucket{client="a",group="billing",le="0.03"} 1
assignkit_consumer_rebalance_duration_seconds_bucket{client="a",group="billing",le="0.1"} 1
assignkit_consumer_rebalance_duration_seconds_bucket{client="a",group="billing",le="0.3"} 1
assignkit_consumer_rebalance_duration_seconds_bucket{client="a",group="billing",le="1"} 1
assignkit_consumer_rebalance_duration_seconds_bucket{client="a",group="billing",le="3"} 1
assignkit_consumer_rebalance_duration_seconds_bucket{client="a",group="billing",le="10"} 1
assignkit_consumer_rebalance_duration_seconds_bucket{client="a",group="billing",le="30"} 1
assignkit_consumer_rebalance_duration_seconds_bucket{client="a",group="billing",le="60"} 1
assignkit_consumer_rebalance_duration_seconds_bucket{client="a",group="billing",le="300"} 1
assignkit_consumer_rebalance_duration_seconds_bucket{client="a",group="billing",le="+Inf"} 1
assignkit_consumer_rebalance_duration_seconds_sum{client="a",group="billing"} 0.02
assignkit_consumer_rebalance_duration_seconds_count{client="a",group="billing"} 1
`
	if err := testutil.CollectAndCompare(m, strings.NewReader(want), "assignkit_consumer_rebalance_duration_seconds"); err != nil {
		t.Error(err)
	}
}

// drawEvent generates a random event, which may be invalid.
func drawEvent(t *rapid.T) consumer.Event {
	var err error
	if rapid.Bool().Draw(t, "failed") {
		err = errors.New(rapid.String().Draw(t, "error"))
	}
	name := rapid.OneOf(rapid.SampledFrom([]string{"assign", "revoke", "lost", "retry", "dead letter", "topics changed", ""}), rapid.String()).Draw(t, "text")
	took := time.Duration(rapid.Int64().Draw(t, "took"))
	parts := rapid.SliceOf(rapid.Custom(func(t *rapid.T) strategy.TopicPartitions {
		return strategy.TopicPartitions{Topic: rapid.String().Draw(t, "topic"), Partitions: rapid.SliceOf(rapid.Int32()).Draw(t, "partitions")}
	})).Draw(t, "list")
	return rapid.SampledFrom([]consumer.Event{
		nil, consumer.RebalanceBegan{Cause: name}, consumer.RebalanceEnded{Cause: name, Took: took, Removed: parts}, &consumer.RebalanceEnded{},
		consumer.CallbackReturned{Callback: name, Partitions: parts, Took: took, Err: err}, consumer.CallbackBlocked{Callback: name, Partitions: parts},
		consumer.CommitFailed{}, consumer.CommitFailed{Err: &callbacks.CommitError{}}, consumer.CommitFailed{Err: failed(2)},
		consumer.HandlerFailed{Next: name}, consumer.HandlerStuck{}, consumer.HandlerStuck{Lost: true}, consumer.HandlerReturned{},
		consumer.HandlerCancelled{After: took}, consumer.PollerSlow{After: took}, consumer.OffsetOutOfRange{Wanted: -1}, consumer.ReadTrouble{Err: err}, consumer.BrokerTrouble{Addr: name, Err: err},
		consumer.LogTruncated{}, consumer.Throttled{For: took},
		consumer.LeaderMoved{}, consumer.FetchRestarted{For: took}, consumer.TopicRecreated{Topic: name}, consumer.TopicMissing{Topic: name}, consumer.TopicFound{Topic: name},
		consumer.AssignorFailed{}, consumer.CoordinatorLost{Err: err}, consumer.CoordinatorFound{Away: took},
	}).Draw(t, "event")
}

// Random events must not panic, decrease a counter or create new label values.
func TestHistories(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m := metrics.New(metrics.Config{Group: rapid.String().Draw(t, "group") + "g", Client: rapid.String().Draw(t, "client")})
		reg := prometheus.NewPedanticRegistry()
		if err := reg.Register(m); err != nil {
			t.Fatal(err)
		}
		before := counts(t, reg)
		for range rapid.IntRange(1, 20).Draw(t, "events") {
			m.Observe(drawEvent(t))
			after := counts(t, reg)
			if got, want := slices.Sorted(maps.Keys(after)), slices.Sorted(maps.Keys(before)); !slices.Equal(got, want) {
				t.Fatalf("series %q, and before %q", got, want)
			}
			for name, v := range after {
				if v < before[name] {
					t.Fatalf("%s goes back from %v to %v", name, before[name], v)
				}
			}
			before = after
		}
	})
}

// counts returns the values of all counters, and each histogram's sum, count
// and buckets.
func counts(t *rapid.T, from prometheus.Gatherer) map[string]float64 {
	families, err := from.Gather()
	if err != nil {
		t.Fatal(err)
	}
	values := map[string]float64{}
	for _, f := range families {
		for _, s := range f.GetMetric() {
			name := f.GetName() + " " + labels(s.GetLabel())
			if h := s.GetHistogram(); h != nil {
				values[name+" sum"], values[name+" count"] = h.GetSampleSum(), float64(h.GetSampleCount())
				for _, b := range h.GetBucket() {
					values[fmt.Sprint(name, " ", b.GetUpperBound())] = float64(b.GetCumulativeCount())
				}
				continue
			}
			values[name] = s.GetCounter().GetValue()
		}
	}
	return values
}

// Another client panicked when it decremented a gauge for a partition that was
// never assigned. We count assignments and revocations separately, and read the
// current ownership from the consumer.
func TestRevocationWithoutAssignmentIsCounted(t *testing.T) {
	m := &metrics.At{Collector: metrics.New(metrics.Config{Group: "g"}), Stats: consumer.Stats{Topics: []string{"orders"}}}
	reg := prometheus.NewPedanticRegistry()
	reg.MustRegister(m)
	for _, callback := range []string{"lost", "revoke", "assign", "revoke", "lost", "lost"} {
		m.Observe(consumer.CallbackReturned{Callback: callback, Partitions: list("orders", 0, 1), Took: -time.Second})
	}
	if got, want := series(t, reg, "moved_partitions_total"), map[string]float64{"change=assigned": 2, "change=revoked": 4, "change=lost": 6}; !maps.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
	if got := series(t, reg, "assigned_partitions"); got["topic=orders"] != 0 {
		t.Errorf("the member has %v", got)
	}
}
