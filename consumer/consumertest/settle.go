package consumertest

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/assignkit/assignkit/internal/format/trace"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/strategy"
)

// Wait polls condition on the test's goroutine until it returns true. On
// timeout it fails the test. The argument what describes the condition in the
// failure message, such as "all orders are billed".
func (c *Cluster) Wait(t testing.TB, what string, condition func() bool) {
	t.Helper()
	c.await(t, what, func() (missing string) {
		if condition() {
			return ""
		}
		return "the condition is still false"
	})
}

// Settle waits until the group has the given number of members and is settled.
// Call it after starting or stopping members of the application.
func (c *Cluster) Settle(t testing.TB, members int) {
	t.Helper()
	c.settle(t, fmt.Sprintf("settling with %d members", members), func(g *kfake.GroupInfo) string {
		if len(g.Members) != members {
			return fmt.Sprintf("the group has %d members", len(g.Members))
		}
		return ""
	})
}

// await polls the look function until it returns "".
func (c *Cluster) await(t testing.TB, what string, look func() (missing string)) {
	t.Helper()
	deadline := time.Now().Add(c.cfg.Patience)
	// Deadline panics on virtual time.
	if d, ok := t.(interface{ Deadline() (time.Time, bool) }); ok && c.dialer == nil {
		if end, ok := d.Deadline(); ok && end.Add(-time.Second).Before(deadline) { // leave time to report the failure
			deadline = end.Add(-time.Second)
		}
	}
	began := time.Now()
	for {
		missing := look()
		if missing == "" {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("%s: timed out after %v: %s", what, time.Since(began).Round(time.Millisecond), missing)
		}
		time.Sleep(2 * time.Millisecond)
	}
}

// settle waits until the group is settled and an extra condition holds. The
// condition is the function passed as more, which returns "" when satisfied.
func (c *Cluster) settle(t testing.TB, what string, more func(*kfake.GroupInfo) (missing string)) *kfake.GroupInfo {
	t.Helper()
	group := c.theGroup(t)
	var settled *kfake.GroupInfo
	c.await(t, what, func() string {
		for _, m := range c.joined() {
			m.lives(t)
		}
		g := c.inside.Fake().GroupInfo(group)
		if g == nil {
			g = &kfake.GroupInfo{Group: group, State: "Empty"}
		}
		missing := c.unsettled(g)
		if missing == "" {
			missing = more(g)
		}
		if missing != "" {
			return missing + c.describe(g)
		}
		settled = g
		return ""
	})
	return settled
}

// unsettled returns the reason why a group is not settled, or "" if it is.
func (c *Cluster) unsettled(group *kfake.GroupInfo) (missing string) {
	if len(group.Members) == 0 {
		return ""
	}
	if group.State != "Stable" {
		return "a rebalance is in progress"
	}

	// The coordinator calls a group stable while callbacks may still run, so
	// the members' own reports of this generation are needed too.
	reported := c.traces.of(group.Group, group.Epoch)
	for _, m := range c.joined() {
		last := m.traces.last()
		if last == nil || last.Generation != group.Epoch {
			return "a member that was added with Join is not part of the latest generation yet"
		}
		reported = append(reported, last)
	}

	// A missing report counts only if Prepare was used, as other configurations
	// send none.
	c.mu.Lock()
	prepared := c.prepared
	c.mu.Unlock()
	for _, m := range group.Members {
		if last := lastOf(reported, m.MemberID); last == nil && prepared || last != nil && !reports(last, &m) {
			return fmt.Sprintf("member %s has not reported that its callbacks returned; "+
				"check that its configuration came from Prepare", m.MemberID)
		}
	}

	if left := c.unassigned(group, reported); len(left) > 0 {
		return fmt.Sprintf("no member owns %s", names(left))
	}

	// Every partition has an owner at this point. If the assignor still
	// withholds a partition, that partition's move has been postponed.
	if slices.ContainsFunc(reported, func(r *trace.Rebalance) bool { return r.Answer != nil && r.Answer.Withholds() }) {
		return "a move waits for its next owner's OnPrepare"
	}
	return ""
}

// lastOf returns a member's last trace line, or nil.
func lastOf(lines []*trace.Rebalance, member string) *trace.Rebalance {
	for _, r := range slices.Backward(lines) {
		if r.Member == member {
			return r
		}
	}
	return nil
}

// unassigned returns subscribed partitions that have no owner, except those
// that the leader left unassigned on purpose.
func (c *Cluster) unassigned(g *kfake.GroupInfo, reported []*trace.Rebalance) (left []strategy.TopicPartition) {
	taken := map[strategy.TopicPartition]bool{}
	topics := map[string]bool{}
	for _, m := range g.Members {
		for _, topic := range m.SubscribedTopics {
			topics[topic] = true
		}
		for _, p := range assigned(&m) {
			taken[p] = true
		}
	}
	for _, r := range reported {
		if r.Answer == nil {
			continue
		}
		for _, u := range r.Answer.Unassigned {
			if u.Reason != strategy.ReasonWithheld {
				taken[strategy.TopicPartition{Topic: u.Topic, Partition: u.Partition}] = true
			}
		}
	}
	for _, topic := range slices.Sorted(maps.Keys(topics)) {
		for _, info := range c.inside.Fake().PartitionInfos(topic) {
			if p := (strategy.TopicPartition{Topic: topic, Partition: info.Partition}); !taken[p] {
				left = append(left, p)
			}
		}
	}
	return left
}

// assigned returns the partitions assigned to a member, sorted.
func assigned(m *kfake.GroupMember) []strategy.TopicPartition {
	return partitionlist.Flatten(partitionlist.FromMap(m.Assignment))
}

// describe formats the group's state for failure messages.
func (c *Cluster) describe(g *kfake.GroupInfo) string {
	var b strings.Builder
	fmt.Fprintf(&b, "\ngroup %s is %s in generation %d", g.Group, g.State, g.Epoch)
	for _, m := range g.Members {
		fmt.Fprintf(&b, "\n\tmember %s has %s", m.MemberID, names(assigned(&m)))
	}
	return b.String()
}

// someone is a condition for [Cluster.settle]. It requires the group to have at
// least one member.
func someone(g *kfake.GroupInfo) (missing string) {
	if len(g.Members) == 0 {
		return "the group has no members"
	}
	return ""
}
