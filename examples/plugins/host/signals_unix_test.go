//go:build e2e && unix

package main

import (
	"context"
	"io"
	"log"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/plugin"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// TestHungPlugin suspends the plugin's process before a rebalance. Sticky would
// break the plugin's constraints, so the last resort takes over, and the reason
// is logged. The next rebalance uses the plugin again.
func TestHungPlugin(t *testing.T) {
	t.Parallel()
	cluster := embeddedtest.Start(t, embedded.Options{}, embedded.Topic{Name: goldTopic, Partitions: partitions},
		embedded.Topic{Name: otherTopic, Partitions: partitions})
	s := newSite(t)
	g := newGroup(t, s, cluster.Addrs())
	var trace buffer
	g.cfg.Trace = &trace
	g.cfg.AssignTimeout, g.cfg.RebalanceTimeout = time.Minute, 3*time.Minute
	leader := g.joinWithDeadline("gold-1", "gold")
	g.settles(goldTopic, "gold-1")
	if err := s.process().Signal(syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	leader.limitNext.Store(true)
	g.join("other", "")
	const lastResort = `"strategy":"last resort"`
	embeddedtest.Eventually(t, "the last resort decides", func() bool {
		return strings.Contains(trace.String(), lastResort)
	})
	s.startPlugin()
	if err := g.members["other"].Rejoin("test"); err != nil {
		t.Fatal(err)
	}
	g.settles(goldTopic, "gold-1")

	const line = `msg="assignor failed; trying the next"`
	text := s.log()
	if n := strings.Count(text, line); n != 2 {
		t.Fatalf("%d lines say that an assignor failed, want the plugin and sticky", n)
	}
	_, said, _ := strings.Cut(text, line)
	said, _, _ = strings.Cut(said, "\n")
	for _, part := range []string{"group=plugins", "assignor=cooperative-labels", "next=cooperative-sticky"} {
		if !strings.Contains(said, part) {
			t.Errorf("it does not say %s: %s", part, said)
		}
	}
	embeddedtest.Eventually(t, "the log has the cause", func() bool { return strings.Contains(s.log(), "in time") })
	embeddedtest.Eventually(t, "the trace has the last resort decide, and then the plugin", func() bool {
		var failed bool
		for line := range strings.Lines(trace.String()) {
			if strings.Contains(line, lastResort) &&
				strings.Contains(line, `"failures":[{"assignor":"cooperative-labels"`) {
				failed = true
			} else if failed && strings.Contains(line, `"strategy":"plugin:labels"`) {
				return true
			}
		}
		return false
	})
}

// A deadlineAssignor gives one call of a plugin a short deadline, so that the
// calls that must succeed need none.
type deadlineAssignor struct {
	*plugin.Assignor
	limitNext atomic.Bool
}

func (a *deadlineAssignor) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	limited := a.limitNext.Swap(false)
	if !limited {
		return a.Assignor.Assign(ctx, g)
	}
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	return a.Assignor.Assign(ctx, g)
}

// joinWithDeadline is join for a member that uses a deadlineAssignor.
func (g *group) joinWithDeadline(name, tier string) *deadlineAssignor {
	g.t.Helper()
	loaded, err := g.site.Load("labels")
	if err != nil {
		g.t.Fatal(err)
	}
	a := &deadlineAssignor{Assignor: loaded}
	cfg := g.cfg
	cfg.Labels = map[string]string{"tier": tier}
	cfg.Assignors = []strategy.Assignor{strategy.Fallback(a, sticky.Assignor{})}
	c, err := consumer.New(cfg)
	if err != nil {
		g.t.Fatal(err)
	}
	g.run(name, &member{Consumer: c, assignor: loaded})
	return a
}

// The example's member takes no partitions while its plugin cannot start, as
// the constraints are unknown. It takes them once the plugin is back.
func TestMemberFallsBack(t *testing.T) {
	t.Parallel()
	cluster := embeddedtest.Start(t, embedded.Options{}, embedded.Topic{Name: goldTopic, Partitions: partitions},
		embedded.Topic{Name: otherTopic, Partitions: partitions})
	s := newSite(t)
	g := newGroup(t, s, cluster.Addrs())
	m, err := newMember(s.Catalog, "labels", "other", g.cfg, log.New(io.Discard, "", 0))
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Remove(filepath.Join(s.dir, "assignor-labels")); err != nil {
		t.Fatal(err)
	}
	g.run("other", m)
	embeddedtest.Eventually(t, "the log names the fallback", func() bool {
		return strings.Contains(s.log(), "next=cooperative-sticky")
	})
	embeddedtest.Eventually(t, "the log reports unassigned partitions", func() bool {
		return strings.Contains(s.log(), "left partitions without an owner")
	})
	s.install("1.0.0")
	g.settles(goldTopic, "other")
}

// TestHangup upgrades the plugin by sending SIGHUP to the consumer's process.
func TestHangup(t *testing.T) {
	t.Parallel() // SIGHUP does not affect parallel tests, because their lock files are unchanged
	s := newSite(t)
	defer reloadOnHangup(t.Context(), s.Catalog)()
	s.startPlugin()
	s.install("1.1.0")
	if err := syscall.Kill(os.Getpid(), syscall.SIGHUP); err != nil {
		t.Fatal(err)
	}
	embeddedtest.Eventually(t, "the new version runs", func() bool { return s.state().Version == "1.1.0" })
}

// startPlugin calls the plugin, so that no later call waits for it to start.
func (s *site) startPlugin() {
	s.t.Helper()
	a, err := s.Load("labels")
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { _ = a.Close() })
	if _, err := a.Assign(s.t.Context(), &strategy.Group{
		Topics:  []strategy.Topic{{Name: otherTopic, Partitions: 1}},
		Members: []strategy.Member{{ID: "a", Topics: []string{otherTopic}}},
	}); err != nil {
		s.t.Fatal(err)
	}
}

// A buffer collects text, and is safe for concurrent use.
type buffer struct {
	mu   sync.Mutex
	text strings.Builder
}

func (b *buffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.Write(p)
}

func (b *buffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.String()
}
