package edit_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/host/describe"
	"github.com/assignkit/assignkit/internal/host/edit"
	"github.com/assignkit/assignkit/internal/host/round"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategies/rules"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

var silent = slog.New(slog.DiscardHandler)

type hookedAssignor struct {
	strategy.Assignor
	before func() error
}

func (h *hookedAssignor) Unwrap() strategy.Assignor { return h.Assignor }

func (h *hookedAssignor) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	if h.before != nil {
		if err := h.before(); err != nil {
			return strategy.Assignment{}, err
		}
	}
	return h.Assignor.Assign(ctx, g)
}

func tiers() *strategy.Group {
	return &strategy.Group{
		Topics: []strategy.Topic{{Name: "t", Partitions: 4}},
		Members: []strategy.Member{
			{ID: "a", Topics: []string{"t"}, Labels: map[string]string{"tier": "gold"}},
			{ID: "b", Topics: []string{"t"}, Labels: map[string]string{"tier": "plain"}},
		},
	}
}

// A rig is the watch of one member with a rules file.
type rig struct {
	t     *testing.T
	path  string
	a     *hookedAssignor
	chain *strategy.FallbackAssignor
	w     *edit.Watch
}

func newRig(t *testing.T, text string) *rig {
	r := &rig{t: t, path: filepath.Join(t.TempDir(), "p.yaml")}
	r.edit(text)
	f, err := rules.Open(r.path, silent)
	if err != nil {
		t.Fatal(err)
	}
	r.a = &hookedAssignor{Assignor: f}
	r.chain = strategy.Fallback(r.a, sticky.Assignor{})
	r.chain.Logger = silent
	r.w = edit.NewWatch(describe.Assignor(r.chain), 10*time.Second, func() *slog.Logger { return silent })
	r.w.Describe = func(context.Context) (*edit.Description, error) {
		all := []strategy.TopicPartitions{{Topic: "t", Partitions: []int32{0, 1, 2, 3}}}
		return &edit.Description{Group: tiers(), Assigned: all}, nil
	}
	return r
}

func (r *rig) edit(text string) {
	err := os.WriteFile(r.path, []byte(text), 0o600)
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *rig) pass(d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(time.Second) {
		r.w.Check(r.t.Context())
	}
}

func (r *rig) lead(asked *atomic.Int32) *round.Decision {
	r.w.Joining()
	next := &round.Round{Assignor: describe.Assignor(r.chain), Group: tiers()}
	r.w.Prepare(r.t.Context(), next)
	d, err := next.Decide(r.t.Context())
	if err != nil {
		r.t.Fatal(err)
	}
	r.w.Assigned(&edit.Lead{
		Decision:  d,
		Next:      func(context.Context) *round.Round { return &round.Round{Group: d.Next(tiers().Members)} },
		Rebalance: func(string) { asked.Add(1) }, Recovered: func() { asked.Add(1) },
	})
	return d
}

const (
	goldOnly = "name: p\neligible: member.labels.tier == 'gold'\n"
	failing  = "name: p\nweight: 1 / (partition.number - 3)\n"
)

func TestFollowerOutlastsAnAccidentalFailure(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		r := newRig(t, "name: p\n")
		r.w.Assigned(nil)
		r.a.before = func() error { r.a.before = nil; return errors.New("once") }
		r.edit(goldOnly)
		r.pass(10 * time.Minute)
		if n := r.lead(new(atomic.Int32)).Assignment.Count("b"); n != 0 {
			t.Errorf("the ineligible member gets %d partitions, want 0", n)
		}
	})
}

// A dry run without signals cannot show that the leader's verdict was wrong.
func TestRejectionOutlastsADryRunWithoutSignals(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		r := newRig(t, "name: p\n")
		r.lead(new(atomic.Int32))
		r.edit("name: p\nweight: 1 + partition.lag\ncapacity: 1 / (len(member.labels.tier) - 4)\n")
		r.pass(time.Minute)
		r.w.Assigned(nil)
		r.pass(time.Minute)
		d := r.lead(new(atomic.Int32))
		if len(d.Failures) > 0 {
			t.Errorf("the round fails with %v, want the accepted rules", d.Failures[0].Err)
		}
	})
}

func TestUnjudgedCorrectionEndsTheFallback(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		r := newRig(t, failing)
		r.w.SkipDryRuns()
		var asked atomic.Int32
		if len(r.lead(&asked).Failures) == 0 {
			t.Fatal("the rules work, want a failure")
		}
		r.edit(goldOnly)
		r.pass(10 * time.Minute)
		if asked.Load() == 0 {
			t.Error("rebalances after the file is corrected = 0, want 1")
		}
	})
}

func TestFallbackMayDropWhatTheFirstAssignorDropsLater(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		const drops = "name: p\neligible: partition.number > 0\n"
		r, fallback := newRig(t, "name: p\n"), newRig(t, "name: p # the fallback\n")
		r.chain.Then[0] = fallback.a
		r.w = edit.NewWatch(describe.Assignor(r.chain), 0, func() *slog.Logger { return silent })
		r.lead(new(atomic.Int32))
		fallback.edit(drops)
		r.pass(time.Minute)
		if r.w.Status().Err == nil {
			t.Error("the fallback's edit is accepted, want a rejection")
		}
		r.edit(drops + "allow_unread: partition.number == 0\n")
		r.pass(time.Minute)
		if err := r.w.Status().Err; err != nil {
			t.Errorf("Err = %v, want nil", err)
		}
	})
}

func TestDormantEditHidesNoFailure(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		r := newRig(t, "name: p\neligible: partition.number > 0\n")
		r.w.Describe = func(context.Context) (*edit.Description, error) {
			g := tiers()
			g.Topics[0].Name, g.Members[0].Topics = "retired", []string{"retired"}
			assigned := []strategy.TopicPartitions{{Topic: "retired", Partitions: []int32{1}}}
			return &edit.Description{Group: g, Assigned: assigned}, nil
		}
		r.edit("name: p\neligible: partition.number > 0 && partition.topic != 'retired'\n")
		r.pass(time.Minute)
		r.lead(new(atomic.Int32))
		r.pass(time.Minute)
		if s := r.w.Status(); s.Version == s.Decided || !strings.Contains(fmt.Sprint(s.Err), "it leaves") {
			t.Errorf("Status = %+v, want the old policy's unread partition", s)
		}
		if err := r.w.Status().Err; !errors.As(err, new(edit.InUseError)) {
			t.Errorf("Status.Err is a %T, want an InUseError", err)
		}
	})
}
