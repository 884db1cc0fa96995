//go:build kafka && python && unix

package fleet

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/strategy"
)

// patience bounds each wait, on a machine that runs other tests too.
const patience = time.Minute

// owners has the name of each partition's owner.
type owners map[strategy.TopicPartition]string

func (o owners) give(name, topic string, partitions ...int32) {
	for _, number := range partitions {
		o[strategy.TopicPartition{Topic: topic, Partition: number}] = name
	}
}

// of returns a member's partitions by topic.
func (o owners) of(name string) map[string][]int32 {
	owned := map[string][]int32{}
	for p, owner := range o {
		if owner == name {
			owned[p.Topic] = append(owned[p.Topic], p.Partition)
		}
	}
	return owned
}

func (o owners) among(list []owners) bool {
	return slices.ContainsFunc(list, func(other owners) bool { return maps.Equal(o, other) })
}

// A group runs members, and fails the test as soon as one of them ends, loses a
// partition, or gets a partition that another still owns.
type group struct {
	*fleet
	t        *testing.T
	name     string
	classic  bool
	topics   []string
	process  process           // the assignctl of the Java member in a classic group, or else of the broker
	assignor strategy.Assignor // for the Go members of a classic group
	members  []member
	events   []any // a KIP-848 group's events so far, as input for "assignctl simulate"

	leader atomic.Value                      // the leader's member id, as our consumer last saw it
	ours   atomic.Pointer[consumer.Consumer] // the first assignkit consumer that was started

	mu     sync.Mutex
	owners owners
}

func (g *group) spec() string {
	if g.classic {
		return g.rules + "?cooperative"
	}
	return g.rules
}

// start runs a member until leave is called or the test ends.
func (g *group) start(m member) (leave func()) {
	ctx, cancel := context.WithCancel(g.t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		if err := m.run(ctx, g, m); ctx.Err() == nil {
			g.t.Errorf("%s ended: %v", m.name, err)
		}
	})
	g.t.Cleanup(running.Wait)
	g.members = append(g.members, m)
	return func() {
		cancel()
		running.Wait()
		g.members = slices.DeleteFunc(g.members, func(other member) bool { return other.name == m.name })
	}
}

func (g *group) record(m member, change, topic string, partitions ...int32) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.t.Context().Err() != nil {
		return // members are being killed, and revoke nothing
	}
	for _, number := range partitions {
		p := strategy.TopicPartition{Topic: topic, Partition: number}
		owner, owned := g.owners[p]
		switch {
		case change == "revoked" && owner == m.name:
			delete(g.owners, p)
		case change != "assigned" || owned:
			g.t.Errorf("%v, owned by %q: %s reports it as %s", p, owner, m.name, change)
		case strings.HasPrefix(topic, "payments") && m.tier != "gold":
			g.t.Errorf("%s is not gold, but got %v", m.name, p)
		default:
			g.owners[p] = m.name
		}
	}
}

func (g *group) snapshot() owners {
	g.mu.Lock()
	defer g.mu.Unlock()
	return maps.Clone(g.owners)
}

// await polls until done returns true. It calls retry, if given, every second
// unless the group is rebalancing.
func (g *group) await(what string, done func() bool, retry func()) {
	g.t.Helper()
	const interval = 20 * time.Millisecond
	deadline := time.Now().Add(patience)
	for n := 0; !done(); n++ {
		if g.t.Failed() || time.Now().After(deadline) {
			g.t.Fatalf("waiting for %s\nthe owners are %v", what, g.snapshot())
		}
		if retry != nil && n%int(time.Second/interval) == 0 && g.stable() {
			retry()
		}
		time.Sleep(interval)
	}
}

// join starts a member, and waits for the assignment that "assignctl simulate"
// predicts.
func (g *group) join(m member) {
	g.t.Helper()
	if g.classic {
		g.joinClassic(m)
		return
	}
	described := map[string]any{"id": m.name, "instance": m.name}
	if m.rack != "" {
		described["rack"] = m.rack
	}
	g.events = append(g.events, map[string]any{"join": described})
	g.start(m)
	g.awaitPrediction()
}

// joinClassic implements join for a classic group. It also accepts the
// assignments that can result if a member misses a rebalance.
func (g *group) joinClassic(joiner member) {
	g.t.Helper()
	before := g.snapshot()
	describe := func(m member) map[string]any {
		return map[string]any{"id": m.name, "labels": m.labels(), "capacity": m.capacity}
	}
	members := []any{}
	for _, m := range g.members {
		described := describe(m)
		described["owned"] = before.of(m.name)
		members = append(members, described)
	}
	want := g.simulate(map[string]any{
		"topics":  map[string]int32{"orders": orders, "payments": payments},
		"members": members, "events": []any{map[string]any{"join": describe(joiner)}},
	})
	g.start(joiner)
	possible := g.outcomes(before)
	if !want.among(possible) {
		g.t.Fatalf("simulate predicts %v, but the policy leads to one of %v", want, possible)
	}
	settled := func() bool { return g.snapshot().among(possible) && g.stable() }
	g.await(fmt.Sprint("the prediction ", want), settled, nil)
	if got := g.snapshot(); !maps.Equal(got, want) {
		g.t.Logf("a member missed a round when %s joined: the owners are %v", joiner.name, got)
	}
}

// awaitPrediction simulates all events of a KIP-848 group. It waits until each
// partition has the predicted owner and the group is stable.
func (g *group) awaitPrediction() {
	g.t.Helper()
	scenario := map[string]any{"topics": map[string]int32{"orders": orders}, "events": g.events}
	want := g.simulate(scenario, "--member-table", g.table)
	predicted := func() bool { return maps.Equal(g.snapshot(), want) && g.stable() }
	g.await(fmt.Sprint("the prediction ", want), predicted, nil)
}

// simulate returns the owners at the end of a scenario.
func (g *group) simulate(scenario map[string]any, flags ...string) owners {
	g.t.Helper()
	args := append([]string{"simulate", "-", "--strategy", g.spec(), "-o", "json"}, flags...)
	input, err := json.Marshal(scenario)
	check(g.t, err)
	cmd := exec.CommandContext(g.t.Context(), g.process.path("assignctl"), args...)
	cmd.Stdin, cmd.Stderr = bytes.NewReader(input), g.t.Output()
	out, err := cmd.Output()
	check(g.t, err)
	var simulated struct {
		Results []struct {
			Steps []struct{ Assignment map[string]map[string][]int32 }
		}
	}
	check(g.t, json.Unmarshal(out, &simulated))
	steps, want := simulated.Results[0].Steps, owners{}
	for name, assigned := range steps[len(steps)-1].Assignment {
		for topic, partitions := range assigned {
			want.give(name, topic, partitions...)
		}
	}
	return want
}

// stable reports whether the broker has all members, and no rebalance runs.
func (g *group) stable() bool {
	if g.classic {
		list, err := g.client.Admin.DescribeConsumerGroups([]string{g.name})
		return err == nil && list[0].State == "Stable" && len(list[0].Members) == len(g.members)
	}
	d, err := g.client.DescribeGroup(g.t.Context(), g.name)
	return err == nil && d.State == "Stable" && len(d.Members) == len(g.members)
}

// balanced reports whether each member has exactly its capacity's share of all
// partitions. The tests' capacities make these shares whole numbers.
func (g *group) balanced() bool {
	counts := map[string]int32{}
	for _, name := range g.snapshot() {
		counts[name]++
	}
	var total int32
	for _, m := range g.members {
		total += m.capacity
	}
	for _, m := range g.members {
		if counts[m.name]*total != m.capacity*(orders+payments) {
			return false
		}
	}
	return g.stable()
}
