package cli

import (
	"context"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategies/roundrobin"
	"github.com/assignkit/assignkit/strategy"
)

// sleeper ignores its context, and takes its time in one method.
type sleeper struct {
	method string
	takes  time.Duration
}

func (s *sleeper) sleepIn(method string) {
	if method == s.method {
		time.Sleep(s.takes)
	}
}

func (s *sleeper) Name() string                   { return "sleeper" }
func (s *sleeper) OnAssignment(strategy.Received) { s.sleepIn("OnAssignment") }

func (s *sleeper) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	s.sleepIn("Assign")
	return roundrobin.Assignor{}.Assign(ctx, g)
}

func (s *sleeper) Constraints(context.Context, *strategy.Table) (strategy.Constraints, error) {
	s.sleepIn("Constraints")
	return strategy.Constraints{}, nil
}

func (s *sleeper) UserData([]string) ([]byte, error) {
	s.sleepIn("UserData")
	return nil, nil
}

func (s *sleeper) Explain(
	ctx context.Context, g *strategy.Group, a *strategy.Assignment, of strategy.TopicPartition,
) (strategy.Explanation, error) {
	s.sleepIn("Explain")
	return strategy.Explain(ctx, roundrobin.Assignor{}, g, a, of)
}

var registerSleeper = sync.OnceFunc(func() {
	create := func(spec strategy.Spec) (strategy.Assignor, error) {
		method, text, _ := strings.Cut(spec.Argument, "/")
		takes, err := time.ParseDuration(text)
		return &sleeper{method: method, takes: takes}, err
	}
	strategy.Register("sleeper", strategy.Definition{Argument: "METHOD/DURATION", New: create})
})

// runSleeper runs a command with a sleeper, on virtual time.
func runSleeper(t *testing.T, command, argument string) (code int, stdout, stderr string) {
	registerSleeper()
	tune.Bubble(t, func(t *testing.T) {
		defer time.Sleep(2 * time.Hour) // lets abandoned calls return

		var out, errs strings.Builder
		group := strings.NewReader(`{"topics": {"t": 3}, "members": [{"id": "a", "topics": ["t"]}]}`)
		args := strings.Fields(command + " -s sleeper:" + argument)
		code = runUntilInterrupt(t.Context(), args, Streams{In: group, Out: &out, Err: &errs})
		stdout = out.String()
		stderr = errs.String()
	})
	return code, stdout, stderr
}

const (
	simulateTwo = "simulate --topics t=4 --members 2"
	explainTwo  = "explain --topics t=4 --members 2 --topic t --partition 0"
	replayTrace = "replay ../internal/format/trace/testdata/rebalances.jsonl"
)

func TestStuckStrategyEndsAPreview(t *testing.T) {
	tests := []struct{ name, command, method, place string }{
		{name: "simulate", command: simulateTwo, method: "Assign", place: "step 0 (start)"},
		{name: "user data", command: simulateTwo, method: "UserData", place: "step 0 (start)"},
		{name: "notice", command: simulateTwo, method: "OnAssignment", place: "step 0 (start)"},
		{name: "constraints", command: simulateTwo, method: "Constraints", place: "step 0 (start)"},
		{name: "bench", command: "bench -w herd --seeds 3", method: "Assign", place: "herd, seed "},
		{name: "assign", command: "assign", method: "Assign", place: ":1"},
		{name: "constraints in assign", command: "assign", method: "Constraints", place: ":1"},
		{name: "explain", command: explainTwo, method: "Assign", place: "step 0 (start)"},
		{name: "explanation", command: explainTwo, method: "Explain", place: "step 0 (start)"},
		{name: "replay", command: replayTrace, method: "Assign", place: "step 0 (start)"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			code, stdout, stderr := runSleeper(t, test.command, test.method+"/1h")
			if code != exitError || stdout != "" || strings.Count(stderr, "waiting for") != 1 {
				t.Fatalf("got exit code %d, %q and %q, want 1, no output, a notice and an error", code, stdout, stderr)
			}

			w := workspace{t: t}
			name := "strategy sleeper:" + test.method + "/1h"
			lines := strings.Split(strings.TrimSpace(stderr), "\n")
			w.expect(stderr, "waiting for "+name)
			w.expect(lines[len(lines)-1], name, test.place, test.method, "within 1m0s", "--timeout")
		})
	}
}

func TestSlowStrategyIsPreviewed(t *testing.T) {
	tests := []struct {
		name, command, takes string
		notices              int
	}{
		{name: "many quick calls", command: simulateTwo + " --deploy *", takes: "3s"},
		{name: "over the live limit", command: simulateTwo + " --deploy *", takes: "50s", notices: 1},
		{name: "short timeout for brokers", command: simulateTwo + " --timeout 1s", takes: "11s", notices: 1},
		{name: "simulate", command: simulateTwo + " --timeout 10m", takes: "9m", notices: 1},
		{name: "bench", command: "bench -w herd --seeds 2 --timeout 10m", takes: "9m", notices: 1},
		{name: "assign", command: "assign --timeout 10m", takes: "9m", notices: 1},
		{name: "explain", command: explainTwo + " --timeout 10m", takes: "9m", notices: 1},
		{name: "replay", command: replayTrace + " --timeout 10m", takes: "9m", notices: 1},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			_, want, _ := runSleeper(t, test.command+" -o json", "Assign/0s")
			code, got, stderr := runSleeper(t, test.command+" -o json", "Assign/"+test.takes)
			got = strings.ReplaceAll(got, "Assign/"+test.takes, "Assign/0s")
			if code != exitOK || got != want {
				t.Errorf("got exit code %d, %.300q and %q, want 0 and %.300q", code, got, stderr, want)
			}
			if notices := strings.Count(stderr, "waiting for"); notices != test.notices {
				t.Errorf("got %q, want %d notices", stderr, test.notices)
			}
		})
	}
}
