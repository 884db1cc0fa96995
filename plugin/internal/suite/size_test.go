package suite

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/plugin"
	"github.com/assignkit/assignkit/plugin/internal/plugintest"
	"github.com/assignkit/assignkit/plugin/internal/wire"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// echo is a sticky assignor that sends each member's user data back. The
// member's capacity sets how often the data is repeated.
type echo struct{ sticky.Assignor }

func (e echo) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	a, err := e.Assignor.Assign(ctx, g)
	a.UserData = map[string][]byte{}
	for i := range g.Members {
		m := &g.Members[i]
		a.UserData[m.ID] = bytes.Repeat(m.UserData, int(m.Share()))
	}
	return a, err
}

// sending returns a one-member group with incompressible user data. The [echo]
// assignor repeats that data the given number of times.
func sending(size int, times int32) *strategy.Group {
	data := make([]byte, size)
	r := rand.NewChaCha8([32]byte{1})
	_, _ = r.Read(data)
	return &strategy.Group{
		Topics: []strategy.Topic{{Name: "t", Partitions: 2}},
		Members: []strategy.Member{
			{ID: "a", Topics: []string{"t"}, Generation: strategy.NoGeneration, UserData: data, Capacity: times},
		},
	}
}

// Messages up to the size limit are delivered, whether compressed or not. Both
// the host and the plugin reject a larger message and report its size. The
// fallback assignor is then used.
func TestMessageSizeLimit(t *testing.T) {
	tune.NoRace(t, "it computes much, on one goroutine")
	tune.Slow(t)
	if plugintest.RanInSubprocess(t) {
		return
	}

	cfg := plugin.Config{
		StartTimeout: plugintest.Patience, Private: t.TempDir(), CallTimeout: time.Minute,
		Logger: slog.New(slog.DiscardHandler),
	}
	assignor, err := plugin.Unlocked(t.Context(), cfg, plugintest.Install(t, plugintest.Folder(t), "echo"))
	if err != nil {
		t.Fatal(err)
	}
	defer assignor.Close()

	const most = wire.MaxMessage

	tests := []struct {
		name  string
		size  int
		times int32
		says  string // expected error; "" for success
	}{
		{name: "a small group", size: 10, times: 1},
		{name: "just below what is compressed", size: wire.CompressAbove - 100, times: 1},
		{name: "compressed", size: wire.CompressAbove + 100, times: 1},
		{name: "the answer compressed", size: 1 << 20, times: 5},
		{name: "just below the limit", size: most - 100, times: 1},
		{
			name:  "the group above the limit",
			size:  most,
			times: 1,
			says:  "assign: message too large: the request for 1 members and 2 partitions has 671089",
		},
		{
			name:  "the answer above the limit",
			size:  1 << 20,
			times: 65,
			says:  "assign: message too large: the response has 681574",
		},
		{name: "a small group again", size: 10, times: 1},
	}

	for _, c := range tests {
		g := sending(c.size, c.times)
		time.Sleep(time.Until(assignor.Stats().Retry)) // the previous case may have caused a backoff

		answer, err := assignor.Assign(t.Context(), g)

		switch {
		case c.says == "" && err != nil:
			t.Errorf("%s: Assign = %v, want nil", c.name, err)
		case c.says == "" && !bytes.Equal(answer.UserData["a"], bytes.Repeat(g.Members[0].UserData, int(c.times))):
			t.Errorf("%s: the user data has %d bytes, want %d copies of the %d sent",
				c.name, len(answer.UserData["a"]), c.times, c.size)
		case c.says != "" && (!errors.Is(err, plugin.ErrTooLarge) || !strings.Contains(err.Error(), c.says)):
			t.Errorf("%s: Assign = %.300v, want ErrTooLarge with %q", c.name, err, c.says)
		case c.says != "" && !strings.Contains(err.Error(), strconv.Itoa(most)):
			t.Errorf("%s: Assign = %.300v, want the limit %d in it", c.name, err, most)
		}

		if c.says != "" {
			answer, err = strategy.Fallback(assignor, sticky.Assignor{}).Assign(t.Context(), g)
			if err == nil {
				err = strategy.Validate(g, &answer, strategy.ProtocolEager)
			}
			if err != nil {
				t.Errorf("%s: Assign with a fallback = %v, want a valid assignment", c.name, err)
			}
		}
	}
}
