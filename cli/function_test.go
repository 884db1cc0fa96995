package cli

import (
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/assignkit/assignkit/strategy"
)

var registerRestless = sync.OnceFunc(func() {
	var calls atomic.Int32
	restless := strategy.Choose("restless", func(c strategy.Choice) *strategy.Member {
		return c.Members[int(calls.Add(1))%len(c.Members)]
	})
	strategy.Register("restless", strategy.Definition{
		New: func(strategy.Spec) (strategy.Assignor, error) { return restless, nil },
	})
})

func TestSimulateBlamesAFunctionWithState(t *testing.T) {
	registerRestless()
	var out strings.Builder
	args := strings.Fields("simulate --topics orders=4 --members 3 --strategy restless")
	Main(t.Context(), args, Streams{Out: &out, Err: &out})
	text := strings.Join(strings.Fields(out.String()), " ")
	if !strings.Contains(text, "the function keeps changing its own choices") || strings.Contains(text, "budget") {
		t.Errorf("output = %s, want it to blame the function, and no budget", &out)
	}
}
