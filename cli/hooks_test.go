package cli

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/assignkit/assignkit/strategies/roundrobin"
	"github.com/assignkit/assignkit/strategy"
)

// faultyHooks has a hook that fails once the member has had an assignment.
type faultyHooks struct {
	roundrobin.Assignor
	fault string
	last  strategy.Received
}

func (f *faultyHooks) OnAssignment(r strategy.Received) {
	if f.fault == "notice" {
		panic("out of ink")
	}
	f.last = r
}

func (f *faultyHooks) UserData([]string) ([]byte, error) {
	switch {
	case f.last.Member == "":
	case f.fault == "error":
		return nil, fmt.Errorf("out of ink on %s", f.last.Member)
	case f.fault == "panic":
		panic("out of ink")
	}
	return []byte("data"), nil
}

var registerFaultyHooks = sync.OnceFunc(func() {
	create := func(spec strategy.Spec) (strategy.Assignor, error) { return &faultyHooks{fault: spec.Argument}, nil }
	strategy.Register("hooks", strategy.Definition{Argument: "FAULT", New: create})
})

func TestFailedHookIsOneDoubt(t *testing.T) {
	registerFaultyHooks()
	const simulate = "simulate --topics t=6 --members 3"
	commands := map[string]string{
		"one rebalance": simulate,
		"deploy":        simulate + " --deploy * --protocol eager,cooperative",
		"what-if":       simulate + " --what-if members=1..3",
		"failover":      simulate + " --join 1 --failover",
		"bench":         "bench -w herd,growth --seeds 2",
	}
	faults := []struct{ spec, want string }{
		{spec: "hooks:error", want: "strategy hooks:error: its hook UserData failed: out of ink"},
		{spec: "hooks:panic", want: "strategy hooks:panic: its hook UserData failed: panic: out of ink"},
		{spec: "hooks:notice", want: "strategy hooks:notice: its hook OnAssignment failed: panic: out of ink"},
	}
	for name, command := range commands {
		t.Run(name, func(t *testing.T) {
			w := workspace{t: t}
			w.run(0, command+" --strict -s hooks:none")
			for _, fault := range faults {
				_, stderr := w.run(3, command+" --strict -s "+fault.spec)
				w.expect(stderr, fault.want)
				if got := strings.Count(stderr, "out of ink"); got != 1 {
					t.Errorf("%s: got the error %d times, want once:\n%s", fault.spec, got, stderr)
				}
			}
		})
	}
}

func TestFailedHookIsADoubtInReplayAndExplain(t *testing.T) {
	registerFaultyHooks()
	w := workspace{t: t}
	for _, command := range []string{
		"replay ../internal/format/trace/testdata/rebalances.jsonl",
		"explain --topics t=6 --members 3 --topic t --partition 0",
	} {
		_, stderr := w.run(0, command+" -s hooks:error")
		w.expect(stderr, "doubt: strategy hooks:error: its hook UserData failed: out of ink")
	}
}
