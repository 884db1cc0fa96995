package checkup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/cli/internal/cluster/live"
	"github.com/assignkit/assignkit/cli/internal/cluster/stored"
	"github.com/assignkit/assignkit/internal/kafka/grouplog"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategy"
)

// group returns a stable group whose one member has one partition.
func group(committed, end int64) *live.Group {
	return &live.Group{
		Name: "g", Type: live.Classic, ProtocolType: "consumer", State: "Stable",
		Members: []live.Member{{
			ID: "m", Topics: []string{"t"}, Owned: []strategy.TopicPartitions{{Topic: "t", Partitions: []int32{0}}},
		}},
		Topics: []live.Topic{{Name: "t", Subscribed: true, Owner: []int32{0}, Committed: []int64{committed},
			End: []int64{end}}},
	}
}

// when returns g, changed if the condition holds.
func when(condition bool, change func(*live.Group), g *live.Group) *live.Group {
	if condition {
		change(g)
	}
	return g
}

func rebalancing(g *live.Group) { g.State = "PreparingRebalance" }
func unowned(g *live.Group)     { g.Members[0].Owned, g.Topics[0].Owner[0] = nil, strategy.NoOwner }
func replaced(g *live.Group)    { g.Members[0].ID = "n" }

// commitsAt returns a group history with one commit for each given age in
// seconds. The last commit is of offset 100.
func commitsAt(ago ...int) *stored.Activity {
	a := &stored.Activity{}
	for i, s := range ago {
		a.Add(&stored.Entry{Time: time.Now().Add(-time.Duration(s) * time.Second), Record: grouplog.Record{
			At: strategy.TopicPartition{Topic: "t"}, Commit: &grouplog.CommitValue{Offset: int64(101 - len(ago) + i)},
		}})
	}
	return a
}

// generations returns a group history with one rebalance for each given member
// count.
func generations(protocol string, members ...int) *stored.Activity {
	a := &stored.Activity{}
	for i, n := range members {
		a.Add(&stored.Entry{Record: grouplog.Record{State: &grouplog.GroupValue{
			Generation: int32(i + 1), Protocol: protocol, Members: make([]grouplog.GroupMember, n),
		}}})
	}
	return a
}

func TestRun(t *testing.T) {
	calm := func(int64) *live.Group { return group(5, 5) }
	growing := func(s int64) *live.Group { return group(100, 200+s) }
	for name, c := range map[string]struct {
		at       func(second int64) *live.Group
		activity func() *stored.Activity
		watch    time.Duration
		want     []Kind
		failFrom time.Duration // second from which polls fail
		active   bool          // the log has a recent record
		seconds  float64
	}{
		"no lag":                 {at: calm},
		"nothing committed":      {at: func(s int64) *live.Group { return group(live.Unknown, 9+s) }},
		"lag that does not grow": {at: func(int64) *live.Group { return group(1, 9) }, seconds: 0.5},
		"commits every 5 s":      {at: func(s int64) *live.Group { return group(s/5, 9+s) }, active: true, seconds: 5},
		"stalled":                {at: growing, active: true, want: []Kind{Stalled}, seconds: 15},
		"stalled, a record every 4 s": {
			at: func(s int64) *live.Group { return group(1, 9+s/4) }, active: true, want: []Kind{Stalled}, seconds: 15,
		},
		"writes have just ended": {at: func(int64) *live.Group { return group(1, 9) }, active: true, seconds: 5},
		"commits every 30 s":     {at: growing, activity: func() *stored.Activity { return commitsAt(65, 35, 5) }},
		"overdue commit": {
			at: growing, activity: func() *stored.Activity { return commitsAt(130, 100, 70) },
			active: true, want: []Kind{Stalled}, seconds: 15,
		},
		"commits every 5 min": {at: growing, activity: func() *stored.Activity { return commitsAt(360, 60) }},
		"first commit after a minute": {at: growing, activity: func() *stored.Activity {
			a := commitsAt(20)
			a.Rebalanced = time.Now().Add(-80 * time.Second)
			return a
		}},
		"history is cut off": {
			at:       func(s int64) *live.Group { return group(500, 600+s) },
			activity: func() *stored.Activity { return commitsAt(590, 560, 530) },
		},
		"stalls while watched": {
			at: func(s int64) *live.Group { return group(min(s, 20), s) }, watch: time.Minute, want: []Kind{Stalled},
			seconds: 60,
		},
		"gets stuck while watched": {
			at:    func(s int64) *live.Group { return when(s > 10, rebalancing, calm(s)) },
			watch: time.Minute, want: []Kind{Stuck}, seconds: 60,
		},
		"scales out while watched": {
			at: func(s int64) *live.Group {
				return when(true, func(g *live.Group) {
					for i := range s / 10 {
						g.Members = append(g.Members, live.Member{ID: fmt.Sprint("n", i)})
					}
				}, calm(s))
			}, watch: time.Minute, seconds: 60,
		},
		"polls fail": {at: growing, failFrom: 14, active: true, want: []Kind{Stalled}, seconds: 15},
		"new owner": {at: func(s int64) *live.Group { return when(s >= 3, replaced, growing(s)) }, active: true,
			seconds: 3},
		"quiet topic, watched": {
			at: func(s int64) *live.Group { return group(1, 9+s/20) }, watch: time.Minute, want: []Kind{Stalled},
			seconds: 60,
		},
		"late record, watched": {at: func(s int64) *live.Group { return group(1, 2+s/58) }, watch: time.Minute,
			seconds: 60},
		"short rebalance": {at: func(s int64) *live.Group { return when(s < 9, rebalancing, calm(s)) },
			seconds: 9.5},
		"stuck": {at: func(s int64) *live.Group { return when(true, rebalancing, calm(s)) },
			want: []Kind{Stuck}, seconds: 15.5},
		"between two rounds": {at: func(s int64) *live.Group { return when(s == 0, unowned, calm(s)) }, seconds: 1.5},
		"unowned": {at: func(s int64) *live.Group { return when(true, unowned, calm(s)) },
			want: []Kind{Unowned}, seconds: 2.5},
		"scaled out": {at: calm,
			activity: func() *stored.Activity { return generations("range", 1, 2, 3, 4, 5, 6, 7) }},
		"scaled in": {at: calm,
			activity: func() *stored.Activity { return generations("range", 7, 6, 5, 4, 3, 2, 1) }},
		"scaled out in two rounds": {
			at: calm, activity: func() *stored.Activity {
				return generations("cooperative-sticky", 1, 2, 2, 3, 3, 4, 4,
					5, 5)
			},
		},
		"flapping": {
			at: calm, activity: func() *stored.Activity { return generations("range", 3, 2, 3, 2, 3) },
			want: []Kind{Unstable},
		},
		"flapping, watched": {
			at:    func(s int64) *live.Group { return when(s/10%2 == 1, replaced, calm(s)) },
			watch: time.Minute, want: []Kind{Unstable}, seconds: 60,
		},
	} {
		t.Run(name, func(t *testing.T) {
			tune.Bubble(t, func(t *testing.T) {
				start := time.Now()
				report, err := Run(t.Context(), Cluster{
					Started: func(context.Context) time.Time { return time.Time{} },
					Groups: func(context.Context, []string, func(int, int)) ([]live.Result, error) {
						if c.failFrom > 0 && time.Since(start) >= c.failFrom*time.Second {
							return nil, errors.New("connection refused")
						}
						return []live.Result{{Name: "g", Group: c.at(int64(time.Since(start).Seconds()))}}, nil
					},
					Recent: func(context.Context, []string, time.Time) (map[string]*stored.Activity, error) {
						if c.activity == nil {
							return nil, errors.New("denied")
						}
						return map[string]*stored.Activity{"g": c.activity()}, nil
					},
					LookUp: func(_ context.Context, lookups []live.Lookup) (map[live.Lookup]int64, error) {
						found := map[live.Lookup]int64{}
						for _, l := range lookups {
							found[l] = live.Unknown
							if c.active {
								found[l] = 0
							}
						}
						return found, nil
					},
				}, Options{Watch: c.watch, Progress: func(string) {}})
				if err != nil {
					t.Fatal(err)
				}
				var kinds []Kind
				for _, f := range report.Findings {
					kinds = append(kinds, f.Kind)
				}
				if took := time.Since(start); !slices.Equal(kinds, c.want) || took.Seconds() != c.seconds {
					t.Errorf("%+v after %v, want %v after %v s", report.Findings, took, c.want, c.seconds)
				}
				if noted := strings.Contains(strings.Join(report.Doubts, ""), "denied"); noted != (c.activity == nil) {
					t.Errorf("doubts = %q, want one only if the history is denied", report.Doubts)
				}
			})
		})
	}
}

func TestSlowHistoryDoesNotShortenTheWatch(t *testing.T) {
	for _, watch := range []time.Duration{0, 2 * time.Second, time.Minute} {
		for _, delay := range []time.Duration{0, 1600 * time.Millisecond, 12 * time.Second, 2 * time.Minute} {
			tune.Bubble(t, func(t *testing.T) {
				start := time.Now()
				report, err := Run(t.Context(), Cluster{
					Started: func(context.Context) time.Time { return time.Time{} },
					Groups: func(context.Context, []string, func(int, int)) ([]live.Result, error) {
						return []live.Result{{Name: "g", Group: group(100, 200+time.Since(start).Milliseconds())}}, nil
					},
					Recent: func(context.Context, []string, time.Time) (map[string]*stored.Activity, error) {
						time.Sleep(delay)
						return nil, stored.ErrTooMany
					},
					LookUp: func(_ context.Context, lookups []live.Lookup) (map[live.Lookup]int64, error) {
						found := map[live.Lookup]int64{}
						for _, l := range lookups {
							found[l] = 0
						}
						return found, nil
					},
				}, Options{Watch: watch, Progress: func(string) {}})
				if err != nil {
					t.Fatal(err)
				}
				if len(report.Findings) != 1 || report.Findings[0].Kind != Stalled {
					t.Errorf("watch %v, history after %v: findings %+v, want a stall", watch, delay, report.Findings)
				}
			})
		}
	}
}

func TestWorstGroupComesFirst(t *testing.T) {
	r := Report{Findings: []Finding{
		{Group: "a", Kind: Unbalanced, Moves: 1}, {Group: "b", Kind: Unbalanced, Moves: 5},
		{Group: "c", Kind: Stalled, Lag: 10}, {Group: "d", Kind: Stalled, Lag: 99},
		{Group: "d", Kind: Unbalanced, Moves: 2},
	}}
	r.sort()
	var order []string
	for _, f := range r.Findings {
		order = append(order, f.Group)
	}
	if strings.Join(order, "") != "ddcba" {
		t.Errorf("order %s, want ddcba", order)
	}
}

func TestOnlyKnownStrategiesAreJudgedByCounts(t *testing.T) {
	for protocol, want := range map[string][2]int{"cooperative-sticky": {1, 0}, "gold": {0, 1}, "load": {0, 0}} {
		g := group(5, 5)
		g.Protocol = protocol
		g.Members[0].Owned[0].Partitions = []int32{0, 1}
		g.Members = append(g.Members, live.Member{ID: "n", Topics: []string{"t"}})
		g.Topics[0].Owner = []int32{0, 0}
		g.Topics[0].Committed = []int64{5, 5}
		g.Topics[0].End = []int64{5, 5}
		var r Report
		r.addBalance(g, func(f Finding, _ string, _ ...any) { r.Findings = append(r.Findings, f) })
		if [2]int{len(r.Findings), len(r.Notes)} != want {
			t.Errorf("%s: findings %v, notes %q", protocol, r.Findings, r.Notes)
		}
	}
}
