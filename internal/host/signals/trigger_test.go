package signals

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/testkit/tune"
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
		{"at once after a deliberate change", time.Minute, "..M", "..A"},
		{"never without moves", time.Minute, "...", "..."},
		{"not again during the hold-down", 5 * time.Second, "mmmmmmmm", ".A....A."},
		{"not even after a deliberate change", 5 * time.Second, "MMMMMMMM", "A....A.."},
		{"a streak that ends during the hold-down", 5 * time.Second, "mmmmm..mm", ".A......A"},
		{"no hold-down", 0, "mmmm", ".A.A"},
		{"a negative hold-down", -1, "mmMM", "...."},
		{"endless moves double the hold-down", 2 * time.Second, "mmmmmmmmmmmmmmmmmm", ".A.A...A.......A.."},
		{"one dry run without moves keeps it", 2 * time.Second, "mmmmm.mmmmmmmmmm", ".A.A...A.......A"},
		{"a hold-down without moves resets it", 2 * time.Second, "mmmm..mmmmmmmm", ".A.A...A.A...A"},
		{"deliberate changes do not double it", 3 * time.Second, "M.MM.MM.MM.MM", "A..A..A..A..A"},
		{"a new assignment ends the streak", time.Minute, "m|mm", ".|.A"},
	} {
		trigger := Trigger{HoldDown: c.holdDown}
		var answers []byte
		now := Time(0)
		for _, x := range c.tries {
			if x == '|' {
				trigger.Reassigned()
				answers = append(answers, '|')
				continue
			}
			now += time.Second
			if trigger.RecordDryRun(now, DryRun{Moves: x != '.', Deliberate: x == 'M', Lag: 1}) {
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

// Doubling a very large HoldDown must not overflow. The test spans eleven
// twelfths of the clock's range. The requests come at once and after a third of
// it, and the next would come two thirds later.
func TestTriggerDoublesNoTimeBeyondAll(t *testing.T) {
	trigger := Trigger{HoldDown: math.MaxInt64 / 3}
	now, asked := Time(0), 0
	for range 12 {
		for range 2 {
			if trigger.RecordDryRun(now, DryRun{Moves: true}) {
				asked++
			}
		}
		now += math.MaxInt64 / 12
	}
	if asked != 2 {
		t.Errorf("requests = %d, want 2", asked)
	}
}

// Each case has one dry run a second, and a HoldDown of 10 s.
func TestTriggerWaits(t *testing.T) {
	const second = time.Second
	byLoad := func(moves bool) DryRun { return DryRun{Moves: moves, ByLoad: true} }
	for name, c := range map[string]struct {
		dryRun func(s int) DryRun
		want   []int // times of the expected rebalances, in seconds
	}{
		// The second dry run confirms the first. The waits are 10 s and 20 s.
		"steady": {func(s int) DryRun { return DryRun{Moves: s < 50, Lag: 100} }, []int{1, 11, 31}},
		// The lag grows by far more than half in 10 s, so the wait never
		// doubles.
		"growing lag": {
			func(s int) DryRun { return DryRun{Moves: s < 50, Lag: math.Exp(float64(s) / 10)} },
			[]int{1, 11, 21, 31, 41},
		},
		// After two requests, a streak must last 20 s, and these last 15 s.
		"load that comes and goes": {func(s int) DryRun { return byLoad(s%60 < 15) }, []int{1, 12}},
		// Four minutes without moves undo both levels.
		"load after quiet minutes": {func(s int) DryRun { return byLoad(s%300 < 15) }, []int{1, 12, 301, 312}},
		// The fourth dry run confirms a slowdown. It passes, which makes the
		// wait 80 s, counted from the next streak at 100 s.
		"slowdowns that pass": {
			func(s int) DryRun {
				return DryRun{Moves: s < 5 || s >= 100 && s < 200, ByLoad: true, Slowed: s%100 < 50}
			},
			[]int{3, 180},
		},
	} {
		trigger, got := Trigger{HoldDown: 10 * second}, []int(nil)
		for s := range 400 {
			if trigger.RecordDryRun(time.Duration(s)*second, c.dryRun(s)) {
				got = append(got, s)
			}
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: rebalances at %v, want %v", name, got, c.want)
		}
	}
}

// The lag is noise around a steady level, and most dry runs propose moves. With
// the default settings, a day has room for 288 rebalances, and for 10 if each
// doubles the hold-down. A few more are for lags that set a new record.
func TestTriggerBacksOffUnderNoisyLag(t *testing.T) {
	for seed := range uint64(tune.Cases(1600)) {
		random := rand.New(rand.NewPCG(seed, 0))
		quiet := random.Float64() / 4
		trigger := Trigger{HoldDown: 5 * time.Minute}

		requests := 0
		for now := Time(0); now < 24*time.Hour; now += 30 * time.Second {
			dryRun := DryRun{Moves: random.Float64() >= quiet, Lag: 100 * random.ExpFloat64()}
			if trigger.RecordDryRun(now, dryRun) {
				requests++
			}
		}

		if requests > 20 {
			t.Fatalf("seed %d: requests in a day = %d, want at most 20", seed, requests)
		}
	}
}

// An earlier, larger backlog must not hide the growth of a new one.
func TestTriggerForgetsTheLagOfASettledGroup(t *testing.T) {
	trigger := Trigger{HoldDown: 10 * time.Second}
	var got []int
	for s := range 150 {
		dryRun := DryRun{Moves: true, Lag: math.Exp(float64(s) / 10)}
		if s < 100 {
			dryRun = DryRun{Moves: s < 5, Lag: 1e9}
		}
		if trigger.RecordDryRun(time.Duration(s)*time.Second, dryRun) {
			got = append(got, s)
		}
	}

	if want := []int{1, 101, 111, 121, 131, 141}; !slices.Equal(got, want) {
		t.Errorf("rebalances at %v, want %v", got, want)
	}
}

// The data changes every four minutes, and each rebalance satisfies it.
func TestTriggerFollowsRealChangesWithoutLag(t *testing.T) {
	trigger := Trigger{HoldDown: 5 * time.Minute}
	requests, outdated := 0, false
	for now := Time(0); now < 24*time.Hour; now += 30 * time.Second {
		outdated = outdated || now%(4*time.Minute) == 0
		if trigger.RecordDryRun(now, DryRun{Moves: outdated}) {
			requests++
			outdated = false
		}
	}

	if requests < 100 {
		t.Errorf("requests in a day = %d, want at least 100", requests)
	}
}
