package host_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/diff"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/host"
	"github.com/assignkit/assignkit/internal/host/edit"
	"github.com/assignkit/assignkit/internal/host/round"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategies/rules"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

var silent = slog.New(slog.DiscardHandler)

// passThrough is the least wrapper that the manual allows.
type passThrough struct{ strategy.Assignor }

func (w passThrough) Unwrap() strategy.Assignor { return w.Assignor }

// embedding inherits an Unwrap that passes over the fallback.
type embedding struct{ *strategy.FallbackAssignor }

// faulty is a wrapper that fails in the way that a test sets.
type faulty struct {
	strategy.Assignor
	fault *atomic.Value
}

func (f faulty) Unwrap() strategy.Assignor { return f.Assignor }

func (f faulty) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	switch f.fault.Load() {
	case "error":
		return strategy.Assignment{}, errors.New("the store is down")
	case "panic":
		panic("out of order")
	case "invalid":
		return strategy.Assignment{}, nil
	case "hang":
		<-ctx.Done()
		return strategy.Assignment{}, ctx.Err()
	}
	return f.Assignor.Assign(ctx, g)
}

// A leader leads a group of two members, and writes down what they would see.
type leader struct {
	t       *testing.T
	host    *host.Host
	watch   *edit.Watch
	members []strategy.Member
	due     bool // the watch has asked for a rebalance
	story   strings.Builder
}

func newLeader(t *testing.T, a strategy.Assignor, timeout time.Duration) *leader {
	l := &leader{t: t, members: []strategy.Member{
		{ID: "gold", Topics: []string{"t"}, Labels: map[string]string{"tier": "gold"}},
		{ID: "plain", Topics: []string{"t"}, Labels: map[string]string{"tier": "plain"}},
	}}
	options := host.Options{Timeout: timeout, Logger: silent}
	options.OnFailure = func(f strategy.Failure) { l.note("%s fails (%s), then %s", f.Assignor, f.Cause, f.Next) }
	l.host = host.NewMember(t.Context(), []strategy.Assignor{a}, options).Hosts[0]
	l.watch = l.host.NewWatch(timeout)
	return l
}

func (l *leader) note(format string, args ...any) { fmt.Fprintf(&l.story, format+"\n", args...) }

func (l *leader) rebalance() {
	l.due = false
	l.watch.Joining()
	began := time.Now()
	group := &strategy.Group{Topics: []strategy.Topic{{Name: "t", Partitions: 4}}, Members: l.members}
	result, err := l.host.Assign(l.t.Context(), host.Request{Join: &protocol.Join{}, Group: group, Watch: l.watch})
	if err != nil {
		l.t.Fatal(err)
	}

	l.note("after %v, policy %s assigns %v", time.Since(began), result.Version, result.Assignment.Members)
	l.members = result.Next(l.members).Members
	l.watch.Assigned(&edit.Lead{
		Decision:  result.Decision,
		Next:      func(context.Context) *round.Round { return &round.Round{Group: result.Next(l.members)} },
		Rebalance: func(string) { l.due = true },
		Recovered: func() { l.due = true },
	})
}

// pass lets the watch work for longer than its longest pause.
func (l *leader) pass() {
	for end := time.Now().Add(90 * time.Second); time.Now().Before(end); time.Sleep(3 * time.Second) {
		l.watch.Check(l.t.Context())
		if l.due {
			l.rebalance()
		}
	}
	if s := l.watch.Status(); s != nil {
		problem, _, _ := strings.Cut(fmt.Sprint(s.Err), os.TempDir())
		l.note("version %s, decided by %q: %s", s.Version, s.Decided, problem)
	}
}

func (l *leader) owned(member int) int { return strategy.Count(l.members[member].Owned) }

// A rulesFile is a policy that a test edits.
type rulesFile struct {
	*rules.File
	edit func(text string)
}

func openRules(t *testing.T, name string) rulesFile {
	path := filepath.Join(t.TempDir(), "rules.yaml")
	write := func(text string) {
		if err := os.WriteFile(path, []byte("name: "+name+"\n"+text), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	write("")
	file, err := rules.Open(path, silent)
	if err != nil {
		t.Fatal(err)
	}
	return rulesFile{file, write}
}

const (
	goldOnly = "eligible: member.labels.tier == 'gold'"
	failing  = "weight: 1 / (partition.number - 3)"
)

// playStory plays faults, edits and rebalances that depend only on the seed.
func playStory(t *testing.T, seed uint64, wrap func(*strategy.FallbackAssignor) strategy.Assignor) string {
	random := rand.New(rand.NewPCG(seed, 0))
	pick := func(list ...string) string { return list[random.IntN(len(list))] }
	files := []rulesFile{openRules(t, "p"), openRules(t, "q")}
	faults := make([]atomic.Value, 2)

	var first strategy.Assignor = faulty{files[0].File, &faults[0]}
	if random.IntN(2) == 0 {
		first = strategy.Cooperative(first)
	}
	chain := strategy.Fallback(first, faulty{files[1].File, &faults[1]})
	l := newLeader(t, wrap(chain), 8*time.Second)

	l.rebalance()
	for range 12 {
		switch link := random.IntN(3) / 2; pick("fault", "fault", "edit", "edit", "rebalance") {
		case "fault":
			fault := pick("error", "panic", "invalid", "hang", "", "", "")
			if link == 1 && fault == "hang" {
				continue // the wrapper and the last assignor would time out together
			}
			l.note("link %d has the fault %q", link, fault)
			faults[link].Store(fault)
			l.rebalance()
		case "edit":
			text := pick("", goldOnly, failing, "limit: 1", "capacity: len(member.labels.tier) - 3")
			l.note("link %d gets the rules %q", link, text)
			files[link].edit(text)
		case "rebalance":
			l.rebalance()
		}
		l.pass()
	}
	return l.story.String()
}

func TestWrappersChangeNothing(t *testing.T) {
	type chain = *strategy.FallbackAssignor
	orders := map[string]func(chain) strategy.Assignor{
		"outside":   func(f chain) strategy.Assignor { return passThrough{f} },
		"embedding": func(f chain) strategy.Assignor { return embedding{f} },
		"inside":    func(f chain) strategy.Assignor { return strategy.Fallback(passThrough{f.First}, f.Then...) },
		"nested":    func(f chain) strategy.Assignor { return passThrough{strategy.Fallback(passThrough{f})} },
	}

	for seed := range uint64(tune.Cases(20)) {
		tune.Bubble(t, func(t *testing.T) {
			want := playStory(t, seed, func(f chain) strategy.Assignor { return f })
			for name, wrap := range orders {
				if got := playStory(t, seed, wrap); got != want {
					t.Errorf("seed %d, with a wrapper %s: got another story, want the same:\n%s", seed, name,
						diff.Diff("plain", []byte(want), "wrapped", []byte(got)))
				}
			}
		})
	}
}

// Sarama sends no heartbeats while its leader assigns, and its session takes
// 10 s by default.
func TestWrapperWithoutATimeoutHasFiveSeconds(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		var hang atomic.Value
		hang.Store("hang")
		chain := strategy.Fallback(sticky.Assignor{}, sticky.Assignor{}, sticky.Assignor{})
		l := newLeader(t, faulty{chain, &hang}, 0)
		began := time.Now()

		l.rebalance()

		if took := time.Since(began); took != 5*time.Second {
			t.Errorf("the round took %v, want 5s", took)
		}
	})
}

func TestFailingEditOfConstraintsIsRejected(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		file := openRules(t, "p")
		l := newLeader(t, passThrough{strategy.Fallback(sticky.Assignor{Within: file.File})}, time.Minute)
		l.rebalance()

		file.edit(`eligible: int(member.labels.tier) > 0`)
		l.pass()
		l.members = l.members[:1]
		l.rebalance()

		if l.owned(0) != 4 || l.watch.Status().Err == nil {
			t.Errorf("got this story, want all partitions read, and an error:\n%s", &l.story)
		}
	})
}
