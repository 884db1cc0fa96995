package protosim

import (
	"slices"
	"testing"
	"time"

	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// silence is the median of the longest gaps of partitions that change their owner, over many moments at which the change may come: 12 partitions, heartbeats each 3 s,
// callbacks that take no time to speak of.
func silence(t *testing.T, p Protocol, before int, change Change) time.Duration {
	t.Helper()
	var all []time.Duration
	for seed := range uint64(200) {
		cfg := Config{Protocol: p, Seed: seed, Aligned: true, Revoke: 5 * time.Millisecond}
		if p == Consumer { // whose heartbeats are not set anew by a rebalance
			cfg.Aligned, cfg.Poll = false, 100*time.Millisecond
		}
		g, err := New(cfg, []strategy.Topic{{Name: "t", Partitions: 12}}, sticky.Assignor{})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := g.Apply(t.Context(), Change{Join: members(0, before)}); err != nil {
			t.Fatal(err)
		}
		cost, err := g.Apply(t.Context(), change)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, cost.LongestGap)
	}
	slices.Sort(all)
	t.Logf("%-12s %d members before: %v (%v to %v)", p, before, all[100], all[0], all[199])
	return all[100]
}

// TestMeasured compares medians with those of bench/report, from a real
// broker: how long moved partitions pause when a third member joins, and when one
// of three leaves. There a record comes every 10 ms, and the reader outside the
// group waits 35 to 100 ms for it.
func TestMeasured(t *testing.T) {
	for _, m := range []struct {
		protocol Protocol
		client   string
		join     time.Duration // 0: not comparable
		leave    time.Duration
	}{
		{Eager, "sarama/sticky", 0, 1188 * time.Millisecond}, // at a join 133 ms, nearly all of which is Sarama's own
		{Cooperative, "sarama/cooperative-sticky", 3141 * time.Millisecond, 1302 * time.Millisecond},
		{Cooperative, "java/cooperative-sticky", 3206 * time.Millisecond, 1311 * time.Millisecond},
		{HandOver, "assignkit", 0, 0}, // 42 ms and 47 ms, beside 41 and 47 of the reader
	} {
		join := silence(t, m.protocol, 2, Change{Join: members(2, 3)})
		leave := silence(t, m.protocol, 3, Change{Leave: []string{members(2, 3)[0].ID}})
		for _, c := range []struct {
			what           string
			got, want, max time.Duration
		}{{"join", join, m.join, 5050 * time.Millisecond}, {"leave", leave, m.leave, 5 * time.Second}} {
			switch {
			case c.want == 0 && c.got > c.max:
				t.Errorf("%s: %s: simulated %v", m.client, c.what, c.got)
			case c.want > 0 && (c.got < c.want*3/4 || c.got > c.want*5/4):
				t.Errorf("%s: %s: simulated %v, measured %v", m.client, c.what, c.got, c.want)
			}
		}
	}
}

// TestMeasuredConsumer is the same for Java's client under KIP-848, where partitions wait each for their own next owner: the longest gap of a run lies between
// the median and the maximum of all that were measured.
func TestMeasuredConsumer(t *testing.T) {
	if got := silence(t, Consumer, 2, Change{Join: members(2, 3)}); got < 3302*time.Millisecond || got > 5467*time.Millisecond {
		t.Errorf("join: simulated %v", got)
	}
	if got := silence(t, Consumer, 3, Change{Leave: []string{members(2, 3)[0].ID}}); got < 2672*time.Millisecond || got > 4695*time.Millisecond {
		t.Errorf("leave: simulated %v", got)
	}
}
