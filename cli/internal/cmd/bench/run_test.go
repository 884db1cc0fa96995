package bench

import (
	"bytes"
	"context"
	"errors"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/assignkit/assignkit/cli/internal/iostreams"
	_ "github.com/assignkit/assignkit/strategies/standard"
	"github.com/assignkit/assignkit/strategy"
)

// interrupting cancels a context after a number of calls.
type interrupting struct {
	calls *atomic.Int32
	end   context.CancelFunc
}

func (interrupting) Name() string { return "interrupting" }

func (a interrupting) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	if a.calls.Add(-1) == 0 {
		a.end()
	}
	inner, err := strategy.Parse("roundrobin")
	if err != nil {
		return strategy.Assignment{}, err
	}
	return inner.Assign(ctx, g)
}

// An interrupted command prints its finished runs and their count.
func TestInterrupted(t *testing.T) {
	var calls atomic.Int32
	registerInterrupting()
	for _, format := range []string{"table", "json", "csv"} {
		ctx, end := context.WithCancel(t.Context())
		interrupter = interrupting{&calls, end}
		calls.Store(120)
		streams, out, errs := iostreams.Test("")
		cmd := NewCommand(streams)
		cmd.SilenceErrors, cmd.SilenceUsage = true, true
		cmd.SetArgs([]string{"--workload", "flapper", "--strategy", "interrupting", "--seeds", "50", "-o", format})
		err := cmd.ExecuteContext(ctx)
		_ = streams.Out.Flush()
		end()
		if !errors.Is(err, context.Canceled) {
			t.Fatalf("%s: %v", format, err)
		}
		m := regexp.MustCompile(`^assignctl: finished (\d+) of 50 runs\n$`).FindStringSubmatch(errs.String())
		if m == nil || m[1] == "50" {
			t.Errorf("%s: it says %q", format, errs)
			continue
		}
		if out.Len() > 0 != (m[1] != "0") || out.Len() > 0 && !bytes.HasSuffix(out.Bytes(), []byte("\n")) {
			t.Errorf("%s: after %s runs it has printed %q", format, m[1], out)
		}
		if format == "json" && m[1] != "0" && strings.Count(out.String(), "\n") == 0 {
			t.Errorf("%s: %q", format, out)
		}
	}
}

// interrupter is the assignor that the strategy "interrupting" returns.
var interrupter interrupting

var registerInterrupting = sync.OnceFunc(func() {
	strategy.Register("interrupting", strategy.Definition{
		New: func(strategy.Spec) (strategy.Assignor, error) { return interrupter, nil },
	})
})
