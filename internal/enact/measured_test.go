package enact

import (
	"slices"
	"testing"
	"time"

	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// silences are the longest gaps of partitions that change their owner, over many moments at which the change may come: 12 partitions, heartbeats each 3 s,
// callbacks that take no time to speak of.
func silences(t *testing.T, p Protocol, before int, change Change) []time.Duration {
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
	return all
}

// TestMeasured holds medians against those that docs/benchmarks.md has of clients on a real broker: how long partitions that move are silent when a third
// member joins, and when one of three leaves. What is processed there comes each 10 ms, and the reader outside the group waits 35 to 100 ms for it.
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
		{Consumer, "java/consumer", 0, 4490 * time.Millisecond}, // of ten runs, the worst partition each; at a join 5.1 s, from 2.3 to 6.7
		{HandOver, "assignkit", 0, 0},                           // 42 ms and 47 ms, beside 41 and 47 of the reader
	} {
		join := silences(t, m.protocol, 2, Change{Join: members(2, 3)})
		leave := silences(t, m.protocol, 3, Change{Leave: []string{members(2, 3)[0].ID}})
		t.Logf("%-12s join %v (%v to %v), leave %v (%v to %v)", m.protocol, join[100], join[0], join[199], leave[100], leave[0], leave[199])
		for _, c := range []struct {
			what           string
			got, want, max time.Duration
		}{{"join", join[100], m.join, 5050 * time.Millisecond}, {"leave", leave[100], m.leave, 5 * time.Second}} {
			switch {
			case c.want == 0 && c.got > c.max:
				t.Errorf("%s: %s: simulated %v", m.client, c.what, c.got)
			case c.want > 0 && (c.got < c.want*3/4 || c.got > c.want*5/4):
				t.Errorf("%s: %s: simulated %v, measured %v", m.client, c.what, c.got, c.want)
			}
		}
	}
}
