package group

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/assignkit/assignkit/cli/internal/cluster/checkup"
	"github.com/assignkit/assignkit/cli/internal/cluster/connect"
	"github.com/assignkit/assignkit/cli/internal/cluster/live"
	"github.com/assignkit/assignkit/cli/internal/cluster/stored"
	"github.com/assignkit/assignkit/cli/internal/judge"
	"github.com/assignkit/assignkit/cli/internal/output"
	facts "github.com/assignkit/assignkit/cli/internal/report/description"
	"github.com/assignkit/assignkit/internal/words"
)

// memberRemarks points out idle members and hosts, a hot partition, and
// differing subscriptions.
func memberRemarks(group *live.Group) (remarks []string) {
	if group.Moving() {
		return nil
	}

	var idle, busy, decoded int
	subscribers := map[string]int{}
	hosts := map[string]string{}
	for _, member := range group.Members {
		// A member is set aside if its subscription cannot be decoded.
		if member.SetAside {
			continue
		}
		decoded++
		// Draining, or a role in a deploy, explains why a member owns nothing.
		isExcused := member.Count() == 0 && (member.Draining || group.Deploy[member.ID].Name != "")
		if !isExcused {
			hosts[member.ID] = member.Host
		}
		if !isExcused && member.Count() == 0 {
			idle++
		}
		busy += min(member.Count(), 1)
		for _, topic := range member.Topics {
			subscribers[topic]++
		}
	}
	if idle > 0 {
		remarks = append(remarks, fmt.Sprintf("idle members, without partitions: %d of %d", idle, len(group.Members)))
	}

	// An unknown strategy may keep standbys.
	partitions := 0
	for _, topic := range group.Topics {
		partitions += len(topic.Owner) * min(subscribers[topic.Name], 1)
	}
	if idle > 0 && partitions > 0 && busy == partitions && judge.ByCounts(group.Protocol) {
		remarks = append(remarks, facts.Surplus)
	}

	input := group.Strategy()
	if text := facts.IdleHostsOf(input.Members, hosts).Words(); text != "" {
		remarks = append(remarks, text)
	}
	if hot := facts.HotPartitionOf(&input, group.UnknownLags()); hot != nil {
		remarks = append(remarks, hot.Words())
	}

	var partial []string
	for topic, n := range subscribers {
		if n < decoded {
			partial = append(partial, topic)
		}
	}
	slices.Sort(partial)
	if len(partial) > truncatedRows {
		partial = []string{words.Count(len(partial), "topic")}
	}
	if partial != nil {
		remarks = append(remarks, "subscriptions differ: only some members read "+strings.Join(partial, ", "))
	}
	return remarks
}

// commitHistory caches a group's recent commits, so that --watch does not read
// them on every refresh.
type commitHistory struct {
	read     time.Time
	activity map[string]*stored.Activity
	err      error
}

// markStandalone marks a topic as standalone if the group is empty, yet a
// client commits offsets for the topic without joining.
func (h *commitHistory) markStandalone(ctx context.Context, client *connect.Client, g *live.Group) {
	if len(g.Members) > 0 || len(g.Topics) == 0 {
		return
	}
	if time.Since(h.read) > checkup.DefaultWatch {
		h.read = time.Now()
		h.activity, h.err = checkup.Of(client).Recent(ctx, []string{g.Name}, h.read.Add(-checkup.History))
	}
	g.CommitsUnknown = h.err != nil
	if g.CommitsUnknown {
		g.Remarks = append(g.Remarks, "consumers may commit without joining; reading recent commits failed: "+
			output.OneLine(h.err.Error()))
		return
	}
	a := h.activity[g.Name]
	if g.ProtocolType != "" && !a.Standalone() {
		return
	}
	for i := range g.Topics {
		t := &g.Topics[i]
		if last := a.Committing(t.Name, h.read); !last.IsZero() {
			t.Standalone = true
			if g.ReportsOf() != "" { // another remark explains those commits
				continue
			}
			g.Remarks = append(g.Remarks, fmt.Sprintf(
				"a client commits offsets of topic %q without joining, last %s ago",
				t.Name, max(0, time.Since(last)).Round(time.Second)))
		}
	}
}

// balanceText describes how evenly a group's partitions are spread. It returns
// "" if there are no members to compare.
func balanceText(c *live.Balance, protocol string) string {
	if c.Members == 0 {
		return ""
	}
	text := "loads " + loads(c.Max, c.Min)
	switch {
	case !judge.ByCounts(protocol):
		return text + "; " + judge.NotByCounts(output.Clean(protocol))
	case c.PerTopic:
		return text + ", balanced per topic"
	case c.Even:
		return text + ", balanced"
	case c.Moves == 0: // only unowned partitions need assigning
		return text + fmt.Sprintf("; %s once every partition is consumed", loads(c.BestMax, c.BestMin))
	}
	text += fmt.Sprintf("; %s is possible with %s", loads(c.BestMax, c.BestMin), words.Count(c.Moves, "move"))
	if c.Estimated {
		text += ", or close to it"
	}
	return text
}

func loads(most, least float64) string { return output.Number(least) + ".." + output.Number(most) }
