package round

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/group/handover"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/host/describe"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	rangeassign "github.com/assignkit/assignkit/strategies/range"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

func list(partitions ...int32) []strategy.TopicPartitions {
	return []strategy.TopicPartitions{{Topic: "t", Partitions: partitions}}
}

// arrangeUnit moves two partitions from a to b, which has prepared only one. It
// returns how many stay with a.
func arrangeUnit(t *testing.T, together func(int) string) (kept int, err error) {
	topics := []string{"t"}
	j := &protocol.Join{
		Members:      []strategy.Member{{ID: "a", Topics: topics, Owned: list(0, 1)}, {ID: "b", Topics: topics}},
		Preparations: []protocol.Preparation{{Known: true}, {Known: true, Enabled: true, Done: list(0)}},
		Topics:       topics, Follows: []bool{true, true},
	}
	d := &Decision{Group: j.Group("g", 1, "a", []strategy.Topic{{Name: "t", Partitions: 2}})}
	d.Assignment.Unassigned = []strategy.Unassigned{
		{Topic: "t", Partition: 0, Reason: strategy.ReasonWithheld, For: "b"},
		{Topic: "t", Partition: 1, Reason: strategy.ReasonWithheld, For: "b"},
	}
	within := func(*strategy.Table) strategy.Constraints { return strategy.Constraints{Together: together} }
	r := Round{
		Assignor: sticky.Assignor{Within: strategy.ConstraintsFunc(within)}, Join: j, HandOver: &handover.Timing{},
		Warn: func(_ string, problem error) { err = problem },
	}
	sent, _ := r.Arrange(t.Context(), d)
	return sent.Count("a"), err
}

func TestArrangeUsesStatedUnits(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		kept, err := arrangeUnit(t, func(int) string { return "unit" })
		if kept != 2 || err != nil {
			t.Errorf("%d moves are postponed, want both; error %v", kept, err)
		}
		kept, err = arrangeUnit(t, func(int) string {
			<-t.Context().Done()
			return ""
		})
		if kept != 0 || !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("with hanging constraints, %d moves are postponed; error %v", kept, err)
		}
	})
}

// scripted returns the results in turn, and then the last one. A result has a
// letter for each partition's owner, or "-". The result "fail" is an error.
type scripted struct {
	results []string
	barred  string // the member that its constraints exclude from partition 0
}

func (*scripted) Name() string { return "scripted" }

func (s *scripted) Assign(_ context.Context, g *strategy.Group) (strategy.Assignment, error) {
	result := s.results[0]
	if len(s.results) > 1 {
		s.results = s.results[1:]
	}
	t, err := strategy.Tabulate(g)
	if err != nil || result == "fail" {
		return strategy.Assignment{}, errors.New("failing")
	}
	owners := t.Unowned()
	for i := range owners {
		owners[i] = int32(strings.IndexByte("abc", result[i]))
	}
	return t.AssignmentWithin(owners, strategy.Constraints{}), nil
}

func (s *scripted) Constraints(_ context.Context, t *strategy.Table) (strategy.Constraints, error) {
	eligible := func(m, i int) bool { return i > 0 || t.Group.Members[m].ID != s.barred }
	return strategy.Constraints{Eligible: eligible}, nil
}

func quietly(first strategy.Assignor, then ...strategy.Assignor) *describe.Chain {
	f := strategy.Fallback(first, then...)
	f.Logger = slog.New(slog.DiscardHandler)
	return describe.Assignor(f)
}

// newGroup returns three members, of which a owns all four partitions.
func newGroup() *strategy.Group {
	topics := []string{"t"}
	return &strategy.Group{
		Topics: []strategy.Topic{{Name: "t", Partitions: 4}},
		Members: []strategy.Member{
			{ID: "a", Topics: topics, Owned: list(0, 1, 2, 3)}, {ID: "b", Topics: topics}, {ID: "c", Topics: topics},
		},
	}
}

// The members report no announced moves, as those of other clients.
func TestLaterRoundsCompleteTheFirst(t *testing.T) {
	type change func(*Round, *scripted)
	for name, c := range map[string]struct {
		results string
		change  change // before the second round
		want    string // the owners after each round
		warns   bool
	}{
		"it confirms":        {"aabc", nil, "aa-- aabc", false},
		"it breaks a tie":    {"aabc aacb aabc", nil, "aa-- aabc", false},
		"it starts over":     {"aabc bcaa", nil, "aa-- aabc", true},
		"it adds by chance":  {"aabc babc cabc", nil, "aa-- aabc", true},
		"it moves gradually": {"aaab aacb", nil, "aaa- aa-b aacb", false},
		"it assigns more":    {"aa-b aacb", nil, "aa-- aacb", false},
		"it drops others":    {"aa-- --aa", nil, "aa-- aa--", true},
		"it fails later":     {"aabc fail", nil, "aa-- aabc", false},
		"it recovers":        {"fail bcaa", nil, "aa-- --aa bcaa", false},
		"an application asks": {"aabc bcaa", func(r *Round, _ *scripted) { r.Join.Reassign = true },
			"aa-- --aa bcaa", false},
		"its constraints alter": {"aabc bcaa", func(_ *Round, s *scripted) { s.barred = "a" }, "aa-- --aa bcaa", false},
		"a member changes": {"aabc bcaa", func(r *Round, _ *scripted) { r.Group.Members[1].Capacity = 2 },
			"aa-- --aa bcaa", false},
		"only user data changes": {"aabc bcaa", func(r *Round, _ *scripted) { r.Group.Members[1].UserData = []byte{1} },
			"aa-- aabc", true},
	} {
		t.Run(name, func(t *testing.T) {
			s := &scripted{results: strings.Fields(c.results)}
			g := newGroup()
			memory := &Memory{}
			warned := false
			var rounds []string
			for again := true; again && len(rounds) < 10; {
				r := &Round{
					Assignor: quietly(strategy.Cooperative(s), sticky.Assignor{}),
					Group:    g, Join: &protocol.Join{}, Memory: memory, NoTimeouts: true,
					Warn: func(string, error) { warned = true },
				}
				if len(rounds) == 1 && c.change != nil {
					c.change(r, s)
				}
				d, err := r.Decide(t.Context())
				if err != nil {
					t.Fatal(err)
				}
				g, again = apply(g, &d.Assignment)
				rounds = append(rounds, owners(t, g))
			}
			if got := strings.Join(rounds, " "); got != c.want || warned != c.warns {
				t.Errorf("got %s and a warning: %t; want %s and %t", got, warned, c.want, c.warns)
			}
		})
	}
}

// apply returns the group of the next round, and whether a member revokes.
func apply(g *strategy.Group, a *strategy.Assignment) (next *strategy.Group, revokes bool) {
	next = g.Clone()
	for i := range next.Members {
		m := &next.Members[i]
		for _, tp := range m.Owned {
			kept := a.Members[m.ID]
			lost := func(p int32) bool { return len(kept) == 0 || !slices.Contains(kept[0].Partitions, p) }
			revokes = revokes || slices.ContainsFunc(tp.Partitions, lost)
		}
		m.Owned = a.Members[m.ID]
	}
	return next, revokes
}

func owners(t *testing.T, g *strategy.Group) string {
	table, err := strategy.Tabulate(g)
	if err != nil {
		t.Fatal(err)
	}
	text := make([]byte, table.Len())
	for i := range text {
		text[i] = "-abc"[table.Owner(i)+1]
	}
	return string(text)
}

// splitting withholds each partition by itself, as a plugin does that is built
// with an older assignkit.
type splitting struct{}

func (splitting) Name() string                { return "cooperative-splitting" }
func (splitting) Protocol() strategy.Protocol { return strategy.ProtocolCooperative }

func (splitting) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	return strategy.Cooperative(rangeassign.Assignor{Wire: "sticky"}).Assign(ctx, g)
}

func TestRoundKeepsAJoinOfACooperativeAssignor(t *testing.T) {
	g := newGroup()
	g.Topics = append(g.Topics, strategy.Topic{Name: "u", Partitions: 4})
	for i := range g.Members {
		g.Members[i].Topics = []string{"t", "u"}
	}
	r := Round{Assignor: quietly(splitting{}), Group: g, NoTimeouts: true}
	d, err := r.Decide(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	const want = "map[a:[{t [0 1]} {u [0 1]}] b:[] c:[]]"
	if got := fmt.Sprint(d.Assignment.Members); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// slow assigns as range does, after a delay.
type slow time.Duration

func (slow) Name() string { return "slow" }

func (s slow) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	time.Sleep(time.Duration(s))
	return rangeassign.Assignor{}.Assign(context.WithoutCancel(ctx), g)
}

// givesUp has a time limit of its own, as a plugin does.
type givesUp struct{ slow }

func (g givesUp) Assign(context.Context, *strategy.Group) (strategy.Assignment, error) {
	time.Sleep(time.Duration(g.slow))
	return strategy.Assignment{}, context.DeadlineExceeded
}

func TestRoundWaitsForAnAssignorsOwnLimitOnce(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		const limit = 4 * time.Second
		join := &protocol.Join{Released: map[string]*protocol.Previous{"a": {Partitions: list(0, 1, 2, 3)}}}
		chain := quietly(strategy.Cooperative(givesUp{slow(limit)}), sticky.Assignor{})
		began := time.Now()

		_, err := (&Round{Assignor: chain, Group: newGroup(), Join: join}).Decide(t.Context())

		if took := time.Since(began); err != nil || took != limit {
			t.Errorf("Decide() = %v after %v, want nil after %v", err, took, limit)
		}
	})
}

// Eager members make a round run the assignor several times.
func TestRoundWaitsForAHungAssignorOnce(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		hung := slow(time.Hour)
		join := &protocol.Join{Released: map[string]*protocol.Previous{"a": {Partitions: list(0, 1, 2, 3)}}}
		failures := 0
		r := Round{
			Assignor: quietly(strategy.Cooperative(hung), sticky.Assignor{}), Group: newGroup(), Join: join,
			OnFailure: func(describe.Failure) { failures++ },
		}
		began := time.Now()
		d, err := r.Decide(t.Context())
		if took := time.Since(began); err != nil || took != 5*time.Second || failures != 1 {
			t.Fatalf("got error %v and %d failures after %v, want one failure after 5s", err, failures, took)
		}
		if d.Assignment.Withholds() || d.Failures[0].Cause != strategy.CauseDeadline {
			t.Errorf("got %+v, want the fallback's whole assignment after a timeout", d)
		}
		time.Sleep(time.Hour)
	})
}

func TestLaterRoundDoesNotWaitForAHungAssignor(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		chain := quietly(strategy.Cooperative(slow(time.Hour)), sticky.Assignor{})
		g := newGroup()
		memory := &Memory{}
		began := time.Now()
		for range 2 {
			r := Round{Assignor: chain, Group: g, Memory: memory}
			d, err := r.Decide(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			g, _ = apply(g, &d.Assignment)
		}
		if got, took := owners(t, g), time.Since(began); got != "aabc" || took != 5*time.Second {
			t.Errorf("got %s after %v, want aabc after one timeout of 5s", got, took)
		}
		time.Sleep(time.Hour)
	})
}

// unconstrained allows any owner, unless it fails to state its constraints.
type unconstrained struct {
	strategy.Assignor
	err error
}

func (u unconstrained) Constraints(context.Context, *strategy.Table) (strategy.Constraints, error) {
	return strategy.Constraints{}, u.err
}

// Unit states that there are no units, so that they are known in any case.
func (unconstrained) Unit(*strategy.Group, *strategy.Topic, int32) string { return "" }

// The assignor gives c a partition that only b has prepared.
func TestUnknownConstraintsAllowNoTemporaryOwner(t *testing.T) {
	for want, err := range map[string]error{"b": nil, "c": errors.New("broken")} {
		topics := []string{"t"}
		j := &protocol.Join{
			Members: []strategy.Member{{ID: "b", Topics: topics}, {ID: "c", Topics: topics}},
			Preparations: []protocol.Preparation{
				{Known: true, Enabled: true, Done: list(0)}, {Known: true, Enabled: true},
			},
			Topics: topics, Follows: []bool{true, true},
		}
		d := &Decision{Group: j.Group("g", 1, "b", []strategy.Topic{{Name: "t", Partitions: 1}})}
		d.Assignment.Members = map[string][]strategy.TopicPartitions{"c": list(0)}
		r := Round{Assignor: unconstrained{&scripted{}, err}, Join: j, HandOver: &handover.Timing{}, NoTimeouts: true}
		sent, _ := r.Arrange(t.Context(), d)
		if sent.Count(want) != 1 {
			t.Errorf("with the error %v, assignment = %v, want the partition on %s", err, sent.Members, want)
		}
	}
}
