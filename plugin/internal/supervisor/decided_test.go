//go:build unix

package supervisor

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/plugin/internal/server"
	"github.com/assignkit/assignkit/strategy"
)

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
