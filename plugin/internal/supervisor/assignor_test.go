//go:build unix

package supervisor

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/pluginerr"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/plugin/internal/plugintest"
	"github.com/assignkit/assignkit/plugin/internal/server"
	"github.com/assignkit/assignkit/strategy"
)

func TestTooLargeRequestStartsNoProcess(t *testing.T) {
	fixture := newFixture(t)
	assignor := fixture.plugin(t, Config{StartTimeout: plugintest.Patience}, "sticky")
	g := plugintest.SmallGroup()
	g.Members[0].UserData = make([]byte, 65<<20) // 1 MiB more than wire.MaxMessage

	_, err := assignor.Assign(context.Background(), g)

	const want = "2 members and 4 partitions has 68" // the size begins like that of 65 MiB, 68,157,440
	if !errors.Is(err, pluginerr.ErrTooLarge) || !strings.Contains(err.Error(), want) {
		t.Errorf("Assign = %v, want ErrTooLarge with %q", err, want)
	}
	if st := assignor.Stats(); st.Starts != 0 {
		t.Errorf("Starts = %d, want 0", st.Starts)
	}
}

func TestTimeoutWithinEndsBeforeTheDeadline(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		// The cases reach the call's own limit, maxMargin, a margin of a tenth,
		// and a deadline that has passed.
		for left, want := range map[time.Duration]time.Duration{
			time.Hour: time.Minute, 10 * time.Second: 10*time.Second - maxMargin,
			100 * time.Millisecond: 90 * time.Millisecond, -time.Second: 0,
		} {
			ctx, cancel := context.WithTimeout(context.Background(), left)
			if got := timeoutWithin(ctx, time.Minute); got > want || left > 0 && got != want {
				t.Errorf("timeoutWithin(1m) with %s left = %s, want %s", left, got, want)
			}
			cancel()
		}

		if got := timeoutWithin(context.Background(), time.Minute); got != time.Minute {
			t.Errorf("timeoutWithin(1m) without a deadline = %s, want 1m", got)
		}
	})
}

// likeSticky describes an assignor as the fixture expects.
type likeSticky struct{ strategy.Assignor }

func (likeSticky) Name() string { return "sticky" }

func init() {
	plays["partial"] = func() {
		server.Serve(likeSticky{strategy.Choose("partial", func(c strategy.Choice) *strategy.Member {
			if c.Topic == "broken" {
				panic("the cause")
			}
			return c.Members[len(c.Members)-1]
		})})
	}
}

func TestFailedCallCarriesTheDecidedPartitions(t *testing.T) {
	assignor := newFixture(t).plugin(t, Config{}, "partial")
	topics := []string{"broken", "pinned"}

	_, err := assignor.Assign(t.Context(), &strategy.Group{
		Topics:  []strategy.Topic{{Name: "broken", Partitions: 2}, {Name: "pinned", Partitions: 2}},
		Members: []strategy.Member{{ID: "a", Topics: topics}, {ID: "b", Topics: topics}},
	})

	partial, ok := errors.AsType[*strategy.PartialError](err)
	if _, own := errors.AsType[*failure](err); !ok || !own || !strings.Contains(err.Error(), "panic: the cause") {
		t.Fatalf("Assign() = %v, want a partial error of the plugin, with the panic", err)
	}
	if got, want := fmt.Sprint(partial.Decided.Members), "map[a:[] b:[{pinned [0 1]}]]"; got != want {
		t.Errorf("Decided.Members = %s, want %s", got, want)
	}
}
