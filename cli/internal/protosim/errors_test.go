package protosim

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// A restless assignor moves every owned partition in every round.
type restless struct{}

func (restless) Name() string { return "restless" }

func (restless) Assign(_ context.Context, g *strategy.Group) (strategy.Assignment, error) {
	a := strategy.Assignment{Members: map[string][]strategy.TopicPartitions{}}
	to := make([][]int32, len(g.Members))
	for p := range g.Topics[0].Partitions {
		owner := -1
		for i := range g.Members {
			for _, list := range g.Members[i].Owned {
				for _, n := range list.Partitions {
					if n == p {
						owner = i
					}
				}
			}
		}
		next := (owner + 1) % len(g.Members)
		to[next] = append(to[next], p)
	}
	for i := range g.Members {
		a.Members[g.Members[i].ID] = nil
		if len(to[i]) > 0 {
			a.Members[g.Members[i].ID] = []strategy.TopicPartitions{{Topic: g.Topics[0].Name, Partitions: to[i]}}
		}
	}
	return a, nil
}

// vague withholds partitions without saying for whom, so that the leader cannot
// complete its moves.
type vague struct{ restless }

func (vague) Protocol() strategy.Protocol { return strategy.ProtocolCooperative }

func (v vague) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	a, err := strategy.Cooperative(v.restless).Assign(ctx, g)
	for i := range a.Unassigned {
		a.Unassigned[i].For = ""
	}
	return a, err
}

func TestRestlessAssignorSettles(t *testing.T) {
	for _, p := range []Protocol{Cooperative, HandOver} {
		rounds := func(a strategy.Assignor) int {
			g, err := New(Config{Protocol: p}, []strategy.Topic{{Name: "t", Partitions: 4}}, a)
			if err != nil {
				t.Fatal(err)
			}
			_, first := g.Apply(t.Context(), Change{Join: members(0, 2)})
			cost, second := g.Apply(t.Context(), Change{Join: members(2, 3)})
			if err := errors.Join(first, second); err != nil {
				t.Fatalf("%s: %v, want the group to settle", p, err)
			}
			return cost.Rounds
		}
		if got, want := rounds(restless{}), rounds(sticky.Assignor{}); got != want {
			t.Errorf("%s: a join took %d rounds, want %d as with sticky", p, got, want)
		}
	}
}

func TestErrors(t *testing.T) {
	topics := func(n int32) []strategy.Topic { return []strategy.Topic{{Name: "t", Partitions: n}} }
	for name, cfg := range map[string]Config{
		"no protocol":       {},
		"unknown protocol":  {Protocol: "raft"},
		"negative":          {Protocol: Eager, Revoke: -1},
		"seldom heartbeats": {Protocol: Eager, Heartbeat: time.Minute},
		"no attempts":       {Protocol: ZooKeeper, Retries: -1},
	} {
		if _, err := New(cfg, topics(1), sticky.Assignor{}); !errors.Is(err, ErrConfig) {
			t.Errorf("%s: %v", name, err)
		}
	}
	for _, p := range Protocols() {
		g, err := New(Config{Protocol: p}, topics(1), sticky.Assignor{})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := g.Apply(t.Context(), Change{Join: members(0, 2)}); err != nil {
			t.Fatal(err)
		}
		for name, c := range map[string]Change{
			"leaves": {Leave: []string{"x"}}, "dies": {Crash: []string{"x"}}, "changes": {Set: members(7, 8)}, "comes twice": {Join: members(1, 2)},
		} {
			if _, err := g.Apply(t.Context(), c); !errors.Is(err, ErrChange) {
				t.Errorf("%s: who is not there %s: %v", p, name, err)
			}
		}
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		if _, err := g.Apply(ctx, Change{Join: members(2, 3)}); !errors.Is(err, context.Canceled) {
			t.Errorf("%s: %v", p, err)
		}
	}
	g, err := New(Config{Protocol: Cooperative}, topics(1), vague{})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := g.Apply(t.Context(), Change{Join: members(0, 2)}); err != nil {
		t.Fatal(err)
	}
	if _, err := g.Apply(t.Context(), Change{Topics: topics(2)}); !errors.Is(err, ErrUnsettled) {
		t.Errorf("a group that moves for ever: %v", err)
	}
	if _, err := Failover(t.Context(), Config{Protocol: Cooperative}, topics(4), sticky.Assignor{}, members(0, 2), Change{}, Joins, time.Second); !errors.Is(err, ErrNoPhase) {
		t.Errorf("a change that changes nothing: %v", err)
	}
	if _, err := Failover(t.Context(), Config{Protocol: Consumer}, topics(4), sticky.Assignor{}, members(0, 2), Change{Join: members(2, 3)}, Joins, time.Second); !errors.Is(err, ErrConfig) {
		t.Errorf("a protocol without phases: %v", err)
	}
}
