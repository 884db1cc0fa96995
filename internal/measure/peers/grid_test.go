package main

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/bench"
)

// Smaller groups must come first, so that larger groups can be skipped after a
// timeout.
func TestGridCasesAscend(t *testing.T) {
	list := gridCases()
	if len(list) != len(bench.Grid())*7 {
		t.Errorf("%d cases", len(list))
	}
	pairs := 0
	for i, c := range list {
		for k, other := range list {
			if c.smaller(other) {
				pairs++
				if k < i {
					t.Errorf("%s stands behind %s", c, other)
				}
			}
		}
	}
	if pairs == 0 {
		t.Error("no case is smaller than another")
	}
}

func TestSmaller(t *testing.T) {
	c := Case{bench.Shape{Topics: 10, Partitions: 100, Members: 20, Subscriptions: bench.Equal}, "join"}
	change := func(f func(c *Case)) Case {
		other := c
		f(&other)
		return other
	}
	for _, x := range []struct {
		other Case
		want  bool
	}{
		{c, false},
		{change(func(c *Case) { c.Shape.Members = 200 }), true},
		{change(func(c *Case) { c.Shape.Topics, c.Shape.Partitions = 100, 10 }), true},
		{change(func(c *Case) { c.Shape.Topics, c.Shape.Partitions = 100, 9 }), false},
		{change(func(c *Case) { c.Shape.Members, c.Phase = 200, "leave" }), false},
		{change(func(c *Case) { c.Shape.Members, c.Shape.Skewed = 200, true }), false},
		{change(func(c *Case) { c.Shape.Members, c.Shape.Subscriptions = 200, bench.Nested }), false},
	} {
		if got := c.smaller(x.other); got != x.want {
			t.Errorf("smaller than %s: %v", x.other, got)
		}
	}
}

// gridReport returns a report that holds the peer's result on a small group. It
// also returns a similar case with twice as many members.
func gridReport(peer Result) (r report, larger Case) {
	larger = tiny
	larger.Shape.Members *= 2
	peer.Library, peer.Assignor = "franz-go", "cooperative-sticky"
	our := Result{Library: ours, Assignor: "cooperative-sticky", Status: Valid, Fastest: time.Millisecond, Distinct: 1}
	r = report{Limits: limits{Time: time.Second}, Tables: []table{{tiny, []Result{our, peer}}}}
	return r, larger
}

func TestInferFailure(t *testing.T) {
	p := &Peer{Library: "franz-go", Assignor: "cooperative-sticky"}
	for status, want := range map[Status]bool{Late: true, Memory: true, Valid: false, Invalid: false} {
		r, larger := gridReport(Result{Status: status, Detail: "no answer in 1s"})
		got, ok := r.inferFailure(p, larger)
		if ok != want || ok && (got.Status != status || !got.Presumed || !strings.HasSuffix(got.Detail, "no answer in 1s")) {
			t.Errorf("%s: %v, %+v", status, ok, got)
		}
		if _, ok := r.inferFailure(p, tiny); ok {
			t.Errorf("%s: not asked on a group that is no larger", status)
		}
		if _, ok := r.inferFailure(&Peer{Library: "java", Assignor: "cooperative-sticky"}, larger); ok {
			t.Errorf("%s: another peer is not asked", status)
		}
	}
}

func TestStanding(t *testing.T) {
	valid := func(took time.Duration, q Quality) Result {
		return Result{Status: Valid, Fastest: took, Best: q, Worst: q, Distinct: 1}
	}
	for name, c := range map[string]struct {
		peer Result
		want standing
	}{
		"faster": {valid(20*time.Millisecond, Quality{}),
			standing{Valid: 1, Timed: 1, Median: 20, Least: 20}},
		"slower": {valid(time.Millisecond/2, Quality{}),
			standing{Valid: 1, Timed: 1, Median: 0.5, Least: 0.5, Slower: 1}},
		"better": {valid(20*time.Millisecond, Quality{Regret: -1}),
			standing{Valid: 1, Timed: 1, Median: 20, Least: 20, Better: 1}},
		"worse": {valid(20*time.Millisecond, Quality{0, 1}),
			standing{Valid: 1, Timed: 1, Median: 20, Least: 20, Worse: 1}},
		"late":      {Result{Status: Late}, standing{Late: 1, Timed: 1, Median: 1000, Least: 1000}},
		"not asked": {Result{Status: Late, Presumed: true}, standing{Late: 1, Presumed: 1}},
		"wrong":     {Result{Status: Invalid, Distinct: 2}, standing{Wrong: 1, Varying: 1}},
	} {
		t.Run(name, func(t *testing.T) {
			r, _ := gridReport(c.peer)
			r.Summary = r.summarize()
			want := c.want
			want.Library, want.Assignor = "franz-go", "cooperative-sticky"
			if want.Median > 0 {
				want.LeastOn = tiny
			}
			if len(r.Summary) != 1 || r.Summary[0] != want {
				t.Errorf("got %+v, want %+v", r.Summary, want)
			}
		})
	}
}

func TestRunGrid(t *testing.T) {
	args := []string{"-grid", "-calls", "1", "-peers", "franz-go/cooperative-sticky", "-shapes", "equal/topics=10/partitions=1000/members=20/step=(fresh|join)$"}
	var out, complaints bytes.Buffer
	if code := run(t.Context(), args, &out, &complaints); code != exitOK {
		t.Fatalf("exit %d: %s", code, &complaints)
	}
	for _, want := range []string{
		"\n| equal/topics=10/partitions=1000/members=20/step=join | ", "\n| franz-go | cooperative-sticky | 2 | 0 (0) | 0 | ",
	} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("%q is not in the output:\n%s", want, &out)
		}
	}
	for _, row := range []string{"\n| equal | fresh | 1 | ", "\n| equal | join | 1 | "} {
		if !strings.Contains(out.String(), row) {
			t.Errorf("%q is not in the output:\n%s", row, &out)
		}
	}
	out.Reset()
	if code := run(t.Context(), append(args, "-brief"), &out, &complaints); code != exitOK {
		t.Fatalf("exit %d: %s", code, &complaints)
	}
	if text := out.String(); strings.Contains(text, "topics=10/partitions=1000/members=20/step=join | ") || !strings.Contains(text, "\n| equal | join | 1 | ") {
		t.Errorf("brief:\n%s", text)
	}
	out.Reset()
	if code := run(t.Context(), append(args, "-o", "json"), &out, &complaints); code != exitOK {
		t.Fatalf("exit %d: %s", code, &complaints)
	}
	var r report
	if err := json.Unmarshal(out.Bytes(), &r); err != nil {
		t.Fatal(err)
	}
	if len(r.Tables) != 2 || len(r.Summary) != 1 || r.Summary[0].Valid != 2 || r.Summary[0].Better != 0 || r.Tables[0].Results[2].Fastest <= 0 {
		t.Errorf("got %+v", r)
	}
}

// Fast peers are called until their time is reliable. Slow ones are called
// twice, which shows whether their assignments vary.
func TestEnough(t *testing.T) {
	const ms = time.Millisecond
	l := limits{Time: 2000 * ms, Calls: 5, Least: 30 * ms, Most: 200 * ms}
	for _, x := range []struct {
		calls      int
		spent, ago time.Duration
		want       bool
	}{
		{0, 0, 5000 * ms, false},
		{1, 900 * ms, 900 * ms, false},
		{1, 1000 * ms, 1000 * ms, true},
		{2, 200 * ms, 200 * ms, true},
		{4, 100 * ms, 150 * ms, false},
		{5, 30 * ms, 40 * ms, true},
		{50, 10 * ms, 119 * ms, false},
		{50, 10 * ms, 120 * ms, true},
	} {
		e := examination{limits: l, times: make([]time.Duration, x.calls), spent: x.spent}
		if got := e.enough(x.ago); got != x.want {
			t.Errorf("%d calls that took %v of %v are enough: %v", x.calls, x.spent, x.ago, got)
		}
	}
}

// If two assignors have similar times, both are measured again equally often,
// whichever was faster.
func TestRepeatIfClose(t *testing.T) {
	const us = time.Microsecond
	peers := []Peer{{Library: ours, Assignor: gridAssignor}, {Library: "franz-go", Assignor: gridAssignor}}
	for first, near := range map[time.Duration]bool{400 * us: false, 900 * us: true, 1900 * us: true, 2000 * us: false} {
		r, _ := gridReport(Result{Status: Valid, Fastest: first})
		table, asked := &r.Tables[0], ""
		err := table.repeatIfClose(peers, func(p *Peer) (Result, error) {
			asked += p.Library[:1]
			return Result{Status: Valid, Fastest: 950 * us}, nil
		})
		want := ""
		our := 1000 * us
		peer := first
		if near {
			want = "afafaf"
			our = 950 * us
			peer = min(first, 950*us)
		}
		if err != nil || asked != want || table.Results[0].Fastest != our || table.Results[1].Fastest != peer {
			t.Errorf("a peer at %v: asked %q, %v, results %+v", first, asked, err, table.Results)
		}
	}
}
