package preview_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/internal/host/preview"
	"github.com/assignkit/assignkit/internal/host/round"
	"github.com/assignkit/assignkit/strategy"
)

// A counter's user data is the number of partitions in its last assignment. It
// gives all partitions to the first member.
type counter struct {
	count int
	err   error
}

func (*counter) Name() string { return "counter" }

func (*counter) Assign(_ context.Context, g *strategy.Group) (strategy.Assignment, error) {
	t, err := strategy.Tabulate(g)
	if err != nil {
		return strategy.Assignment{}, err
	}
	return t.Assignment(make([]int32, t.Len())), nil
}

func (c *counter) OnAssignment(r strategy.Received) { c.count = strategy.Count(r.Partitions) }

func (c *counter) UserData([]string) ([]byte, error) { return fmt.Append(nil, c.count), c.err }

func newCounter(*strategy.Member) (strategy.Assignor, error) { return &counter{}, nil }

// newGroup returns two members that subscribe to the first of two topics.
func newGroup() *strategy.Group {
	topics := []string{"orders"}
	return &strategy.Group{
		Name: "g", Generation: 1, Leader: "a",
		Topics:  []strategy.Topic{{Name: "orders", Partitions: 3}, {Name: "unread", Partitions: 1}},
		Members: []strategy.Member{{ID: "a", Topics: topics}, {ID: "b", Topics: topics}},
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// rebalance runs one round, and returns the group that the assignor saw.
func rebalance(t *testing.T, hooks *preview.Hooks, a strategy.Assignor, g *strategy.Group) *strategy.Group {
	t.Helper()
	e, err := preview.Join(t.Context(), hooks, strategy.ProtocolEager, g)
	must(t, err)
	table, err := strategy.Tabulate(e.Group)
	must(t, err)
	d, err := e.Decide(t.Context(), table, round.Round{Assignor: a})
	must(t, err)
	_, err = e.Sync(t.Context(), d)
	must(t, err)
	return d.Group
}

func expectUserData(t *testing.T, when string, g *strategy.Group, want string) {
	t.Helper()
	got := fmt.Sprintf("a:%s b:%s", g.Members[0].UserData, g.Members[1].UserData)
	if got != want {
		t.Errorf("user data %s = %q, want %q", when, got, want)
	}
}

func TestEachMemberHasItsOwnState(t *testing.T) {
	for name, a := range map[string]strategy.Assignor{
		"shared instance": &counter{},
		"own instances":   &preview.PerMember{Assignor: &counter{}, New: newCounter},
	} {
		t.Run(name, func(t *testing.T) {
			hooks := preview.NewHooks("g", a)
			defer hooks.Close(t.Context())
			expectUserData(t, "at first", rebalance(t, hooks, a, newGroup()), "a:0 b:0")
			expectUserData(t, "after an assignment", rebalance(t, hooks, a, newGroup()), "a:3 b:0")
			hooks.Restart(t.Context(), "a")
			expectUserData(t, "after Restart", rebalance(t, hooks, a, newGroup()), "a:3 b:0")
			hooks.Leave(t.Context(), "a")
			expectUserData(t, "after Leave", rebalance(t, hooks, a, newGroup()), "a:0 b:0")
		})
	}
}

func TestRecordedDataHoldsUntilTheHooksDataChanges(t *testing.T) {
	a := &counter{}
	hooks := preview.NewHooks("g", a)
	defer hooks.Close(t.Context())
	g := newGroup()
	for i := range g.Members {
		g.Members[i].UserData = []byte("real")
		hooks.Record(g.Members[i].ID)
	}
	expectUserData(t, "at first", rebalance(t, hooks, a, g), "a:real b:real")
	expectUserData(t, "after an assignment", rebalance(t, hooks, a, g), "a:3 b:real")
}

func TestFailingHookIsLoggedOnce(t *testing.T) {
	var log strings.Builder
	a := &preview.PerMember{Assignor: &counter{err: errors.New("broken")}}
	a.LogTo(slog.New(slog.NewTextHandler(&log, nil)))
	hooks := preview.NewHooks("g", a)
	defer hooks.Close(t.Context())
	expectUserData(t, "of a failing hook", rebalance(t, hooks, a, newGroup()), "a: b:")
	if got := strings.Count(log.String(), "broken"); got != 1 {
		t.Errorf("warnings = %d, want 1:\n%s", got, &log)
	}
}

func TestAssignorSeesOnlySubscribedTopics(t *testing.T) {
	a := &counter{}
	hooks := preview.NewHooks("g", a)
	defer hooks.Close(t.Context())
	got := rebalance(t, hooks, a, newGroup()).Topics
	if len(got) != 1 || got[0].Name != "orders" {
		t.Errorf("topics = %v, want only orders", got)
	}
}
