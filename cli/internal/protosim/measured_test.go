package protosim

import (
	"slices"
	"testing"
	"time"

	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// medianGap simulates a change with many seeds, and returns the median of
// [Cost.LongestGap]. It uses 12 partitions, 3 s heartbeats and negligible
// callback times.
func medianGap(t *testing.T, p Protocol, before int, change Change) time.Duration {
	t.Helper()
	var all []time.Duration
	for seed := range uint64(200) {
		cfg := Config{Protocol: p, Seed: seed, Aligned: true, Revoke: 5 * time.Millisecond}
		if p == Consumer { // a KIP-848 rebalance does not align the heartbeats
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

// TestMeasured compares simulated processing gaps with the medians that
// internal/measure/report measured on a real broker. It covers a third member
// joining, and one of three members leaving. The benchmark produced a record
// every 10 ms, with a baseline latency of 35 to 100 ms.
func TestMeasured(t *testing.T) {
	for _, m := range []struct {
		protocol Protocol
		client   string
		join     time.Duration // 0 if the measured gap is not comparable with the simulation
		leave    time.Duration
	}{
		{Eager, "sarama/sticky", 0, 1188 * time.Millisecond}, // a join took 133 ms, nearly all inside Sarama
		{Cooperative, "sarama/cooperative-sticky", 3141 * time.Millisecond, 1302 * time.Millisecond},
		{Cooperative, "java/cooperative-sticky", 3206 * time.Millisecond, 1311 * time.Millisecond},
		{HandOver, "assignkit", 0, 0}, // the measured gaps were 42 and 47 ms; baseline latency was 41 and 47 ms
	} {
		join := medianGap(t, m.protocol, 2, Change{Join: members(2, 3)})
		leave := medianGap(t, m.protocol, 3, Change{Leave: []string{members(2, 3)[0].ID}})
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

// TestMeasuredConsumer compares simulated gaps with measurements of the Java
// client under KIP-848. Each partition waits for its own new owner, so the
// longest gap must lie between the measured median and maximum.
func TestMeasuredConsumer(t *testing.T) {
	got := medianGap(t, Consumer, 2, Change{Join: members(2, 3)})
	if got < 3302*time.Millisecond || got > 5467*time.Millisecond {
		t.Errorf("join: simulated %v", got)
	}
	got = medianGap(t, Consumer, 3, Change{Leave: []string{members(2, 3)[0].ID}})
	if got < 2672*time.Millisecond || got > 4695*time.Millisecond {
		t.Errorf("leave: simulated %v", got)
	}
}
