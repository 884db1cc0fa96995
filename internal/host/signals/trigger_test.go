package signals

import (
	"math"
	"slices"
	"testing"
	"time"
)

// TestTrigger simulates one dry run of the assignor per second. In the input,
// "m" is a dry run that proposes moves, and "M" is such a dry run after a
// deliberate signal change. "." is a dry run without moves, and "|" is a new
// assignment. In the result, "A" marks a rebalance request.
func TestTrigger(t *testing.T) {
	for _, c := range []struct {
		why      string
		holdDown time.Duration
		tries    string
		want     string
	}{
		{"twice in a row", time.Minute, "m.m.mm", ".....A"},
		{"at once if it is meant", time.Minute, "..M", "..A"},
		{"what is meant has to move something", time.Minute, "...", "..."},
		{"not again while it holds down", 5 * time.Second, "mmmmmmmm", ".A....A."},
		{"what is meant, neither", 5 * time.Second, "MMMMMMMM", "A....A.."},
		{"what ended meanwhile", 5 * time.Second, "mmmmm..mm", ".A......A"},
		{"no hold-down", 0, "mmmm", ".A.A"},
		{"never", -1, "mmMM", "...."},
		{"moves whatever is done", 2 * time.Second, "mmmmmmmmmmmmmmmmmm", ".A.A...A.......A.."},
		{"moves again, and not in between", 2 * time.Second, "mmmmm.mmmmmmmm", ".A.A...A.A...A"},
		{"another assignment", time.Minute, "m|mm", ".|.A"},
	} {
		trigger := Trigger{HoldDown: c.holdDown}
		var answers []byte
		now := Time(0)
		for _, x := range c.tries {
			if x == '|' {
				trigger.Settled()
				answers = append(answers, '|')
				continue
			}
			now += time.Second
			if trigger.Tried(now, DryRun{Moves: x != '.', Meant: x == 'M'}) {
				answers = append(answers, 'A')
			} else {
				answers = append(answers, '.')
			}
		}
		if got := string(answers); got != c.want {
			t.Errorf("%s: %s\n got %s\nwant %s", c.why, c.tries, got, c.want)
		}
	}
}

// Doubling a very large HoldDown must not overflow.
func TestTriggerDoublesNoTimeBeyondAll(t *testing.T) {
	trigger := Trigger{HoldDown: math.MaxInt64 / 3}
	now, asked := Time(0), 0
	for range 12 {
		for range 2 {
			if trigger.Tried(now, DryRun{Moves: true}) {
				asked++
			}
		}
		now += math.MaxInt64 / 12
	}
	if asked != 2 {
		t.Errorf("it asks %d times", asked)
	}
}

func TestTriggerWaits(t *testing.T) {
	const second = time.Second
	byLoad := func(moves bool) DryRun { return DryRun{Moves: moves, ByLoad: true} }
	for name, c := range map[string]struct {
		dryRun func(s int) DryRun
		want   []int // times of the expected rebalances, in seconds
	}{
		"steady": {func(s int) DryRun { return DryRun{Moves: s < 50, Lag: 100} }, []int{1, 11, 31}},
		"growing lag": {
			func(s int) DryRun { return DryRun{Moves: s < 50, Lag: math.Exp(float64(s) / 10)} },
			[]int{1, 11, 21, 31, 41},
		},
		"load that comes and goes": {func(s int) DryRun { return byLoad(s%60 < 15) }, []int{1, 12}},
		"load after calm minutes":  {func(s int) DryRun { return byLoad(s%300 < 15) }, []int{1, 12, 301, 312}},
		"slowdowns that pass": {
			func(s int) DryRun {
				return DryRun{Moves: s < 5 || s >= 100 && s < 200, ByLoad: true, Slowed: s%100 < 50}
			},
			[]int{3, 180},
		},
	} {
		trigger, got := Trigger{HoldDown: 10 * second}, []int(nil)
		for s := range 400 {
			if trigger.Tried(time.Duration(s)*second, c.dryRun(s)) {
				got = append(got, s)
			}
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: rebalances at %v, want %v", name, got, c.want)
		}
	}
}
