//go:build e2e && unix

package main

import (
	"os"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategy"
)

// TestHungPlugin suspends the plugin's process before a rebalance. The fallback
// assignor takes over, and the reason is logged. The next rebalance uses the
// plugin again.
func TestHungPlugin(t *testing.T) {
	t.Parallel()
	cluster := embeddedtest.Start(t, embedded.Options{}, embedded.Topic{Name: goldTopic, Partitions: partitions},
		embedded.Topic{Name: otherTopic, Partitions: partitions})
	s := newSite(t)
	g := newGroup(t, s, cluster.Addrs())
	var trace buffer
	g.cfg.Trace, g.cfg.AssignTimeout = &trace, 6*time.Second // the plugin gets half of this timeout
	s.startPlugin()
	g.join("gold-1", "gold")
	g.settles(goldTopic, "gold-1")
	if err := s.process().Signal(syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	g.join("other", "")
	embeddedtest.Eventually(t, "sticky decides", func() bool { return strings.Contains(trace.String(), `"strategy":"sticky"`) })
	s.startPlugin()
	if err := g.members["other"].Rejoin("test"); err != nil {
		t.Fatal(err)
	}
	g.settles(goldTopic, "gold-1")

	const line = `msg="assignor failed; trying the next"`
	log := s.log()
	if n := strings.Count(log, line); n != 1 {
		t.Fatalf("%d lines say that the plugin failed", n)
	}
	_, said, _ := strings.Cut(log, line)
	said, _, _ = strings.Cut(said, "\n")
	for _, part := range []string{"group=plugins", "assignor=cooperative-labels", "next=cooperative-sticky"} {
		if !strings.Contains(said, part) {
			t.Errorf("it does not say %s: %s", part, said)
		}
	}
	// On a busy machine, the plugin's timeout error is logged later, on a
	// separate line.
	embeddedtest.Eventually(t, "the log has the cause", func() bool { return strings.Contains(s.log(), "in time") })
	embeddedtest.Eventually(t, "the trace has sticky decide, and then the plugin", func() bool {
		var sticky bool
		for line := range strings.Lines(trace.String()) {
			if strings.Contains(line, `"strategy":"sticky"`) && strings.Contains(line, `"failures":[{"assignor":"cooperative-labels"`) {
				sticky = true
			} else if sticky && strings.Contains(line, `"strategy":"plugin:labels"`) {
				return true
			}
		}
		return false
	})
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
