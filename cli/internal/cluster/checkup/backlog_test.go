package checkup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/cli/internal/cluster/live"
	"github.com/assignkit/assignkit/cli/internal/cluster/stored"
	"github.com/assignkit/assignkit/internal/kafka/grouplog"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategy"
)

// A flow simulates a group's offsets second by second. The group has two
// members with two partitions each.
type flow struct {
	arrive   func(second int) int64
	speed    int64 // read rate of a slow partition, in records per second
	slow     int   // how many partitions are slow; the others keep up
	every    int   // seconds between commits
	stops    int   // the second at which commits end, if any
	age      int   // the second at which the check starts
	logStart int64
	stable   int64 // where an open transaction starts, if any
	blind    bool  // the user may not read __consumer_offsets
	watch    time.Duration
	ignore   []string
	change   func(*live.Group)
}

func steady(n int64) func(int) int64 { return func(int) int64 { return n } }

// bursts returns an arrival rate of n records per second during the first part
// of each period, and 0 for the rest.
func bursts(n int64, first, length, period int) func(int) int64 {
	return func(s int) int64 {
		if s >= first && (s-first)%period < length {
			return n
		}
		return 0
	}
}

// check returns the report as text, and how long the check took.
func (f flow) check(t *testing.T) (text string, took time.Duration) {
	f.age = cmp.Or(f.age, 900)
	ends, commits := make([]int64, f.age+200), make([][4]int64, f.age+200)
	commits[0] = [4]int64{-1, -1, -1, -1}
	for s, read := 1, int64(0); s < len(ends); s++ {
		ends[s], commits[s] = ends[s-1]+f.arrive(s), commits[s-1]
		read = min(ends[s], read+f.speed)
		if s%cmp.Or(f.every, 5) == 0 && (f.stops == 0 || s < f.stops) {
			for p := range 4 {
				commits[s][p] = ends[s]
				if p < f.slow {
					commits[s][p] = read
				}
			}
		}
	}
	tune.Bubble(t, func(t *testing.T) {
		start := time.Now()
		second := func(at time.Time) int { return max(0, f.age+int(at.Unix()-start.Unix())) }
		at := func(s int) time.Time { return start.Add(time.Duration(s-f.age) * time.Second) }
		report, err := Run(t.Context(), Cluster{
			Started: func(context.Context) time.Time { return at(0) },
			Groups: func(context.Context, []string, func(int, int)) ([]live.Result, error) {
				g, s := group(0, 0), second(time.Now())
				g.Members = append(g.Members, group(0, 0).Members...)
				g.Members[1].ID = "n"
				g.Members[0].Owned[0].Partitions, g.Members[1].Owned[0].Partitions = []int32{0, 1}, []int32{2, 3}
				topic, e := &g.Topics[0], ends[s]
				topic.Owner = []int32{0, 0, 1, 1}
				topic.Committed = commits[s][:]
				topic.End = []int64{e, e, e, e}
				return []live.Result{{Name: "g", Group: when(f.change != nil, f.change, g)}}, nil
			},
			Recent: func(_ context.Context, _ []string, since time.Time) (map[string]*stored.Activity, error) {
				if f.blind {
					return nil, errors.New("denied")
				}
				a := &stored.Activity{}
				for s := second(since) + 1; s <= f.age; s++ {
					for p, offset := range commits[s] {
						if offset != commits[s-1][p] {
							a.Add(&stored.Entry{Time: at(s), Record: grouplog.Record{
								At:     strategy.TopicPartition{Topic: "t", Partition: int32(p)},
								Commit: &grouplog.CommitValue{Offset: offset},
							}})
						}
					}
				}
				return map[string]*stored.Activity{"g": a}, nil
			},
			LookUp: func(_ context.Context, lookups []live.Lookup) (map[live.Lookup]int64, error) {
				found, end := map[live.Lookup]int64{}, ends[second(time.Now())]
				for _, l := range lookups {
					found[l] = ends[second(time.UnixMilli(l.At))]
					switch {
					case l.At == live.LogStart:
						found[l] = f.logStart
					case l.At == live.StableEnd:
						found[l] = cmp.Or(f.stable, end)
					case found[l] == end:
						found[l] = live.Unknown
					}
				}
				return found, nil
			},
		}, Options{Watch: f.watch, Ignore: f.ignore, Progress: func(string) {}})
		if err != nil {
			t.Fatal(err)
		}
		var lines []byte
		for _, f := range report.Findings {
			lines = fmt.Appendf(lines, "%s: %s\n", f.Kind, f.Message)
		}
		for _, r := range report.Failed {
			lines = fmt.Appendf(lines, "%d checked: %v\n", report.Checked, r.Err)
		}
		text, took = string(lines), time.Since(start)
	})
	return text, took
}

func TestLag(t *testing.T) {
	left := func(g *live.Group) { g.Members, g.Topics[0].Owner = nil, []int32{-1, -1, -1, -1} }
	manual := func(g *live.Group) { left(g); g.ProtocolType = "" }
	oneUnread := func(g *live.Group) { g.Topics[0].Committed[0] = -1 }
	busy, once := steady(100), bursts(50, 100, 1, 9999)
	for name, c := range map[string]struct {
		flow
		want string
	}{
		"hot partition":         {flow{arrive: busy, speed: 20, slow: 1}, "by 80 records a second on one partition"},
		"slow member":           {flow{arrive: busy, speed: 20, slow: 2}, "by 160 records a second on member m"},
		"slow group":            {flow{arrive: busy, speed: 20, slow: 4, every: 60}, "by 320 records a second on all"},
		"slow, no history":      {flow{arrive: busy, speed: 20, slow: 1, blind: true}, "by 80 records"},
		"slow, watched":         {flow{arrive: busy, speed: 20, slow: 1, watch: time.Minute}, "by 80 records"},
		"seldom commits":        {flow{arrive: busy, speed: 20, slow: 1, every: 60, watch: time.Minute}, "by 80"},
		"catching up":           {flow{arrive: bursts(9999, 860, 1, 9999), speed: 20, slow: 4}, ""},
		"paused":                {flow{arrive: once, stops: 50}, "member m stood still for at least 10m"},
		"just paused":           {flow{arrive: bursts(9, 1, 860, 9999), stops: 850}, "stalled"},
		"paused, watched":       {flow{arrive: once, stops: 50, blind: true, watch: time.Minute}, "stalled"},
		"marker":                {flow{arrive: bursts(1, 100, 1, 9999), stops: 50}, ""},
		"open transaction":      {flow{arrive: once, stops: 50, stable: 1}, ""},
		"expired records":       {flow{arrive: once, stops: 50, logStart: 50}, ""},
		"no first commit":       {flow{arrive: busy, stops: 1}, "uncommitted: member m"},
		"first commit not due":  {flow{arrive: busy, every: 120, age: 100}, "0 checked: undecided"},
		"started at the end":    {flow{arrive: once, stops: 1}, "0 checked: undecided"},
		"paused, young":         {flow{arrive: once, stops: 50, age: 200}, "0 checked: undecided"},
		"paused, no history":    {flow{arrive: once, stops: 50, blind: true}, "0 checked: undecided"},
		"backlog, no history":   {flow{arrive: bursts(9999, 800, 1, 9999), speed: 20, slow: 4, blind: true}, ""},
		"one never committed":   {flow{arrive: once, change: oneUnread}, ""},
		"paused or aborted":     {flow{arrive: once, stops: 50}, "records were aborted"},
		"undecided, ignored":    {flow{arrive: once, stops: 1, ignore: []string{"uncommitted"}}, ""},
		"assign()":              {flow{arrive: busy, change: manual}, ""},
		"assign(), once joined": {flow{arrive: busy, change: left}, ""},
		"assign(), no history":  {flow{arrive: busy, change: left, blind: true}, ""},
		"assign(), checkpoints": {flow{arrive: busy, change: manual, every: 500}, "0 checked: undecided"},
		"assign(), dead":        {flow{arrive: busy, change: manual, stops: 850}, "empty: "},
		"assign(), long dead":   {flow{arrive: busy, change: manual, stops: 50}, "empty: "},
		"assign(), slow":        {flow{arrive: busy, change: manual, speed: 20, slow: 4}, "behind: "},
		"hidden topic": {flow{arrive: once, change: func(g *live.Group) { g.Topics[0].Denied = true }},
			"0 checked: lag is unknown: missing ACL: Describe on Topic t"},
		"no topic": {flow{arrive: once, change: func(g *live.Group) { g.Topics[0].Gone = true }}, "missing: "},
	} {
		if got, _ := c.check(t); !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func TestBurstsAndSlowCommitsAreHealthy(t *testing.T) {
	for _, every := range []int{1, 5, 30, 60, 240} {
		for age := 900; age < 1020; age += 2 {
			if got, took := (flow{arrive: steady(500), every: every, age: age}).check(t); got != "" || took > 0 {
				t.Errorf("commits every %d s, at %d s: %q after %v", every, age, got, took)
			}
			for _, period := range []int{9, 21, 31, 58, 63, 120} {
				f := flow{arrive: bursts(1000, 1, period/4, period), speed: 300, slow: 4, every: every, age: age}
				if got, _ := f.check(t); got != "" {
					t.Errorf("commits every %d s, bursts every %d s, at %d s: %s", every, period, age, got)
				}
			}
		}
	}
}
