package assignors

import (
	"context"
	"crypto/sha256"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/membertest"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategies/rules"
	"github.com/assignkit/assignkit/strategy"
)

const (
	evenRules = "name: p\n"
	goldRules = "name: p\ncapacity: 'member.labels.tier == \"gold\" ? 3 : 1'\n"
	applyTime = 15 * time.Second
)

// A ruledGroup has a gold leader and a plain follower, each with its own rules
// file. They share 12 partitions.
type ruledGroup struct {
	t       *testing.T
	cluster *embedded.Cluster
	files   [2]string
	members [2]*member

	cooperative bool
	configure   func(*consumer.Config)

	mu  sync.Mutex
	log strings.Builder // the leader's
}

func startRuled(t *testing.T, cooperative bool, configure func(*consumer.Config)) *ruledGroup {
	topics := []embedded.Topic{{Name: "orders", Partitions: 12}, {Name: "audit", Partitions: 2}}
	g := &ruledGroup{t: t, cluster: startCluster(t, topics...)}
	g.cooperative, g.configure = cooperative, configure
	for i := range g.members {
		g.files[i] = filepath.Join(t.TempDir(), "p.yaml")
		g.edit(evenRules, i)
		g.start(i)
		g.members[i].WaitOwned(12 / (i + 1))
	}
	time.Sleep(applyTime)
	return g
}

// start starts a member with its file as that is now.
func (g *ruledGroup) start(i int) {
	t, tier := g.t, []string{"gold", "plain"}[i]
	logger := slog.New(slog.DiscardHandler)
	if i == 0 {
		logger = slog.New(slog.NewTextHandler(g, nil))
	}
	file, err := rules.Open(g.files[i], logger)
	if err != nil {
		t.Fatal(err)
	}
	cfg := membertest.Config(g.cluster.Addrs(), "g", "orders")
	cfg.HeartbeatInterval = 3 * time.Second
	cfg.CommitInterval = time.Hour
	cfg.TopicInterval = time.Hour
	cfg.SessionTimeout = 45 * time.Second
	cfg.Labels = map[string]string{"tier": tier}
	cfg.Assignors = []strategy.Assignor{file}
	if g.cooperative {
		cfg.Assignors[0] = strategy.Cooperative(file)
	}
	cfg.Logger = logger
	if g.configure != nil {
		g.configure(&cfg)
	}
	g.members[i] = start(t, tier, cfg, nil)
}

func (g *ruledGroup) Write(p []byte) (int, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.log.Write(p)
}

func (g *ruledGroup) logged(text string) int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return strings.Count(g.log.String(), text)
}

// edit replaces the files of some members.
func (g *ruledGroup) edit(text string, members ...int) {
	for _, i := range members {
		err := os.WriteFile(g.files[i]+".new", []byte(text), 0o600)
		if err == nil {
			err = os.Rename(g.files[i]+".new", g.files[i])
		}
		if err != nil {
			g.t.Fatal(err)
		}
	}
}

func (g *ruledGroup) generation() int32 { return g.cluster.Fake().GroupInfo("g").Epoch }

// wantAfter waits, and checks the leader's share and the number of rounds since.
func (g *ruledGroup) wantAfter(wait time.Duration, share int, rounds int32) {
	g.t.Helper()
	before := g.generation()
	time.Sleep(wait)
	gold, plain := strategy.Count(g.members[0].Owned()), strategy.Count(g.members[1].Owned())
	if got := g.generation() - before; gold != share || plain != 12-share || got != rounds {
		g.t.Fatalf("after %v the members own %d and %d, in %d rounds; want %d and %d, in %d",
			wait, gold, plain, got, share, 12-share, rounds)
	}
}

func (g *ruledGroup) wantPolicy(member int, version, decided, failure string) {
	g.t.Helper()
	want := consumer.PolicyStats{Version: digitsOf(version), Decided: digitsOf(decided)}
	got := *g.members[member].Stats().Policy
	if got.Version != want.Version || got.Decided != want.Decided {
		g.t.Errorf("member %d has the policy %+v, want %+v", member, got, want)
	}
	if (got.Err == nil) != (failure == "") || !strings.Contains(fmt.Sprint(got.Err), failure) {
		g.t.Errorf("member %d has the error %v, want %q", member, got.Err, failure)
	}
}

func digitsOf(text string) string {
	if text == "" {
		return ""
	}
	return fmt.Sprintf("%x", sha256.Sum256([]byte(text)))[:12]
}

func TestEditAndRollBack(t *testing.T) {
	for name, rounds := range map[string]int32{"eager": 1, "cooperative": 2} {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			g := startRuled(t, rounds == 2, nil)
			g.edit(goldRules, 0, 1)
			g.wantAfter(applyTime, 9, rounds)
			g.wantPolicy(0, goldRules, goldRules, "")
			g.wantPolicy(1, goldRules, "", "")
			g.wantAfter(5*time.Minute, 9, 0)
			g.edit(evenRules, 0, 1)
			g.wantAfter(applyTime, 6, rounds)
			if n := g.logged("by policy " + digitsOf(goldRules) + ", 3 partitions are to move"); n == 0 {
				t.Errorf("the log does not say why the group rebalanced:\n%s", &g.log)
			}
		})
	}
}

func TestEditOfAFunctionsConstraints(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		modulo := func(c strategy.Choice) *strategy.Member { return c.Members[int(c.Partition)%len(c.Members)] }
		g := startRuled(t, false, func(cfg *consumer.Config) {
			cfg.Assignors[0] = strategy.ChooseWithin("modulo", cfg.Assignors[0].(*rules.File), modulo)
		})
		const gold = "name: p\neligible: member.labels.tier == 'gold'"
		g.edit(gold, 0, 1)
		g.wantAfter(applyTime, 12, 2)

		const unread = gold + " && partition.number > 0"
		g.edit(unread, 0, 1)
		g.wantAfter(time.Minute, 12, 0)
		g.wantPolicy(0, unread, gold, "allow_unread")

		g.edit(unread+"\nallow_unread: partition.number == 0", 0, 1)
		time.Sleep(applyTime)
		if n := strategy.Count(g.members[0].Owned()); n != 11 {
			t.Errorf("with allow_unread, the gold member owns %d partitions, want 11", n)
		}
	})
}

func TestEditThatMovesNothing(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		g := startRuled(t, true, nil)
		const commented = "# for the record\n" + evenRules
		g.edit(commented, 0)
		g.wantAfter(time.Minute, 6, 0)
		g.wantPolicy(0, commented, commented, "")
	})
}

func TestBadEditStartsNoRebalance(t *testing.T) {
	tune.Slow(t)
	for _, c := range []struct {
		name, text, failure string
		loads               bool
	}{
		{"syntax", "name: p\neligible: membr.rack == 'a'\n", "unknown name", false},
		{"renamed", "name: q\n", "wire name", false},
		{"fails", "name: p\nweight: 1 / (partition.number - 3)\n", "it fails", true},
		{"typo", "name: p\neligible: member.labels.tier == 'glod'\n", "without an owner (12 ineligible)", true},
		{"limit", "name: p\nlimit: 5\n", "without an owner (2 limit)", true},
	} {
		embeddedtest.RunVirtual(t, c.name, func(t *testing.T) {
			g := startRuled(t, true, nil)
			g.edit(c.text, 0, 1)
			g.wantAfter(5*time.Minute, 6, 0)
			inUse := evenRules
			if c.loads {
				inUse = c.text
			}
			g.wantPolicy(0, inUse, evenRules, c.failure)
			if n := g.logged("level=WARN"); n != 1 {
				t.Errorf("%d warnings, want 1:\n%s", n, &g.log)
			}
			if g.logged("policy="+digitsOf(c.text)) == 0 {
				t.Errorf("the log lacks the version %s, want it in the warning:\n%s", digitsOf(c.text), &g.log)
			}
			g.edit(evenRules, 0, 1)
			g.wantAfter(applyTime, 6, 0)
			g.wantPolicy(0, evenRules, evenRules, "")
			g.edit(goldRules, 0, 1)
			g.wantAfter(applyTime, 9, 2)
		})
	}
}

// A rebalance neither waits for the writer nor uses what it has written so far.
func TestSlowlyWrittenFileMovesNothing(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		g := startRuled(t, true, nil)
		g.edit(goldRules, 0, 1)
		g.wantAfter(applyTime, 9, 2)
		for lines := range 20 {
			g.edit(evenRules+strings.Repeat("# more\n", lines), 0)
			if lines%5 == 0 {
				_ = g.members[0].Rejoin("to meet the file")
			}
			time.Sleep(2 * time.Second)
			if n := strategy.Count(g.members[0].Owned()); n != 9 {
				t.Fatalf("after %d lines the leader owns %d partitions, want 9", lines, n)
			}
		}
		g.wantPolicy(0, goldRules, goldRules, "")
		g.wantAfter(applyTime, 6, 2)
	})
}

func TestRewritingAFileDoesNotDelayIt(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		g := startRuled(t, true, nil)
		for range 7 {
			g.edit(goldRules, 0, 1)
			time.Sleep(2 * time.Second)
		}
		g.wantAfter(0, 9, 0)
	})
}

func TestOnlyTheLeadersFileCounts(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		g := startRuled(t, true, nil)
		g.edit(goldRules, 1)
		g.wantAfter(time.Minute, 6, 0)
		g.edit(goldRules, 0)
		g.wantAfter(applyTime, 9, 2)
		g.edit(evenRules, 0)
		g.wantAfter(5*time.Minute, 6, 2)
		g.wantPolicy(1, goldRules, "", "")
	})
}

// The beginning of the file is a valid policy that would even the group out.
func TestHalfWrittenFileMovesNothing(t *testing.T) {
	for name, rounds := range map[string]int32{"alone": 0, "during a rebalance": 1} {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			g := startRuled(t, true, nil)
			g.edit(goldRules, 0, 1)
			g.wantAfter(applyTime, 9, 2)
			before := g.generation()
			g.edit(evenRules, 0)
			if rounds > 0 {
				_ = g.members[0].Rejoin("to meet the file")
			}
			time.Sleep(4 * time.Second)
			g.edit(goldRules+"# the end\n", 0)
			g.wantAfter(time.Minute, 9, before+rounds-g.generation())
		})
	}
}

func TestNegativeHoldDownWaitsForARebalance(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		g := startRuled(t, true, func(cfg *consumer.Config) { cfg.Signals.HoldDown = -1 })
		g.edit(goldRules, 0, 1)
		g.wantAfter(5*time.Minute, 6, 0)
		g.wantPolicy(0, goldRules, evenRules, "")
		_ = g.members[0].Rejoin("to apply it")
		g.wantAfter(applyTime, 9, 2)
	})
}

// The dry run measures the signals that only the new rules name.
func TestEditThatAddsASignal(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		g := startRuled(t, true, func(cfg *consumer.Config) {
			cfg.Signals.Measure = []consumer.Signal{{Name: "cpu", Members: cpuByTier}}
		})
		g.edit("name: p\ncapacity: member.signals.cpu ?? 1\n", 0, 1)
		g.wantAfter(applyTime, 9, 2)
		g.wantAfter(10*time.Minute, 9, 0)
	})
}

func TestEditThatNeedsLoadReports(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		g := startRuled(t, true, nil)
		g.edit("name: p\nbalance: load\n", 0, 1)
		g.wantAfter(time.Minute, 6, 0)
		if g.logged("restart the members") == 0 {
			t.Errorf("want a warning that no member measures its load:\n%s", &g.log)
		}
	})
}

func cpuByTier(_ context.Context, members []strategy.Member) (map[string]float64, error) {
	cpus := map[string]float64{}
	for _, m := range members {
		cpus[m.ID] = map[string]float64{"gold": 3, "plain": 1}[m.Labels["tier"]]
	}
	return cpus, nil
}

// Partitions move only after their warm-up, and an edit during that calls it off.
func TestEditWarmsUp(t *testing.T) {
	for name, share := range map[string]int{"kept": 9, "taken back": 6} {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			var slow atomic.Bool
			g := startRuled(t, true, func(cfg *consumer.Config) {
				cfg.Callbacks = callbacks.Funcs{OnPrepare: func(ctx context.Context, _ *callbacks.Preparation) error {
					if slow.Load() {
						select {
						case <-ctx.Done():
						case <-time.After(40 * time.Second):
						}
					}
					return nil
				}}
			})
			slow.Store(true)
			g.edit(goldRules, 0, 1)
			g.wantAfter(applyTime, 6, 1)
			if share == 6 {
				g.edit(evenRules, 0, 1)
			}
			time.Sleep(2 * time.Minute)
			g.wantAfter(time.Minute, share, 0)
			for _, e := range membertest.EventsOf[consumer.RebalanceEnded](g.members[1].Member) {
				if share == 6 && len(e.Removed) > 0 {
					t.Errorf("the follower gave up %v, want nothing", e.Removed)
				}
			}
		})
	}
}
