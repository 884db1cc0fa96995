// Command testplugin is an assignor plugin for tests. Its file name,
// assignor-NAME, selects its behaviour.
package main

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"

	"github.com/assignkit/assignkit/internal/pluginfile"
	"github.com/assignkit/assignkit/plugin"
	"github.com/assignkit/assignkit/strategies/roundrobin"
	"github.com/assignkit/assignkit/strategy"
)

func main() {
	switch name := strings.TrimPrefix(filepath.Base(os.Args[0]), pluginfile.FilePrefix); name {
	case "broken":
		fmt.Fprintln(os.Stderr, "out of order")
		os.Exit(7)
	case "unfair":
		plugin.Serve(unfair{new(atomic.Int32)})
	case "careless":
		plugin.Serve(careless{dealer{name}})
	case "sparing":
		plugin.Serve(sparing{dropping{dealer{name}}})
	case "faulty":
		plugin.Serve(withMistake(os.Getenv("MISTAKE")))
	default:
		plugin.Serve(dealer{name})
	}
}

// dealer is a round-robin assignor with a configurable name. It fails for
// topics with certain names. If its name is "slow", Close blocks forever. If
// its name is "stuck", Assign blocks forever.
type dealer struct{ name string }

var _ io.Closer = dealer{}

func (d dealer) Name() string { return d.name }

func (dealer) Version() string { return "1.2.0" }

func (d dealer) Close() error {
	if d.name == "slow" {
		select {}
	}
	return nil
}

func (d dealer) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	if d.name == "stuck" {
		select {}
	}
	for i := range g.Topics {
		switch g.Topics[i].Name {
		case "crash":
			slog.Error("about to crash")
			os.Exit(7)
		case "hang":
			select {}
		case "invalid":
			return strategy.Assignment{}, nil
		case "refused":
			return strategy.Assignment{}, fmt.Errorf("topic %s is not for %s", g.Topics[i].Name, os.Getenv("TENANT"))
		}
	}
	return roundrobin.Assignor{}.Assign(ctx, g)
}

// sparing leaves a partition unread on purpose.
type sparing struct{ dropping }

func (s sparing) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	a, err := s.dropping.Assign(ctx, g)
	for i := range a.Unassigned {
		a.Unassigned[i].Intended = true
	}
	return a, err
}

// unfair assigns all partitions of a topic to its first subscriber. After 20
// calls, it switches to the last subscriber.
type unfair struct{ calls *atomic.Int32 }

func (unfair) Name() string { return "unfair" }

func (u unfair) Assign(_ context.Context, g *strategy.Group) (strategy.Assignment, error) {
	t, err := strategy.Tabulate(g)
	if err != nil {
		return strategy.Assignment{}, err
	}
	owner := t.Unowned()
	tired := u.calls.Add(1) > 20
	for topic := range t.Group.Topics {
		readers := t.Readers(topic)
		for i := t.Base(topic); i < t.Base(topic+1) && len(readers) > 0; i++ {
			owner[i] = readers[0]
			if tired {
				owner[i] = readers[len(readers)-1]
			}
		}
	}
	return t.Assignment(owner), nil
}

// careless states that only gold members may read the topic "premium", and
// assigns it to all members.
type careless struct{ dealer }

var _ strategy.Constrainer = careless{}

func (careless) Constraints(_ context.Context, t *strategy.Table) (strategy.Constraints, error) {
	return strategy.Constraints{Eligible: func(member, partition int) bool {
		return t.Name(partition).Topic != "premium" || t.Group.Members[member].Labels["tier"] == "gold"
	}}, nil
}
