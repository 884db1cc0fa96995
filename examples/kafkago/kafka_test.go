//go:build kafka

package kafkago

import (
	"errors"
	"slices"
	"testing"

	"github.com/segmentio/kafka-go"
)

// TestKafkaMove follows docs/migrate/from-kafka-go.md under load, and then
// rolls back. After each replaced member, all members must consume, and no
// record may be missing.
func TestKafkaMove(t *testing.T) {
	g := newGroup(t, 6)
	for range 3 {
		g.start(before)
		g.settle("range")
	}

	// A kafka-go member leads when the first of ours joins. If kafka-go learns
	// to read our subscription, the page's warning is out of date.
	g.replaceOldest(bridge, "range")
	if n := g.unreadableReports(); n == 0 {
		t.Errorf("reports that a kafka-go leader cannot read a subscription = %d, want at least 1", n)
	}
	g.replaceOldest(bridge, "range")
	g.replaceOldest(bridge, "cooperative-sticky")
	wantCooperative(g, false)

	for range 3 {
		g.replaceOldest(after, "cooperative-sticky")
	}
	wantCooperative(g, true)
	wantRefused(g)

	// Each hand-over beside an eager member takes seconds, so this deploy runs
	// with one member fewer.
	g.stopOldest()
	for range 2 {
		g.replaceOldest(bridge, "cooperative-sticky")
	}
	g.start(bridge)
	g.settle("cooperative-sticky")

	for range 3 {
		g.replaceOldest(before, "range")
	}
	g.finish()
}

// wantCooperative checks whether the members keep any partition through the
// rebalances in which the oldest one restarts.
func wantCooperative(g *group, want bool) {
	g.t.Helper()
	others := slices.Clone(g.members[1:])
	g.update(func() {
		for _, m := range others {
			m.revokedAll = false
		}
	})
	g.replaceOldest(g.members[0].version, "cooperative-sticky")
	g.update(func() {
		for _, m := range others {
			if kept := !m.revokedAll; kept != want {
				g.t.Errorf("%s kept a partition while another member restarted = %t, want %t", m.version, kept, want)
			}
		}
	})
}

// wantRefused checks that a rollback cannot skip the bridge.
func wantRefused(g *group) {
	g.t.Helper()
	cfg := g.readerConfig()
	cfg.MaxAttempts = 1
	r := kafka.NewReader(cfg)
	defer r.Close()
	_, err := r.FetchMessage(g.ctx)
	if !errors.Is(err, kafka.InconsistentGroupProtocol) {
		g.t.Errorf("FetchMessage in a cooperative group = %v, want %v", err, kafka.InconsistentGroupProtocol)
	}
}
