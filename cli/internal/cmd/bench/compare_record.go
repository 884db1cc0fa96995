package bench

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/bench"
	"github.com/assignkit/assignkit/internal/words"
	"github.com/assignkit/assignkit/strategy"
)

// A record says which topics and which group a run had, so that --compare can
// tell. It is empty if no flag gave them.
type record struct {
	Topics map[string]int32 `json:"topics,omitempty"` // partition counts
	Group  *groupRecord     `json:"group,omitempty"`
}

// A groupRecord identifies the user's group. It omits the owners and the UUIDs,
// which change with each restart and do not affect the results.
type groupRecord struct {
	Name    string `json:"name,omitempty"`
	Members int    `json:"members"`
	Static  int    `json:"static"`
	Pods    int    `json:"pods"` // 0 in a baseline that predates pods

	MembersDigest    string `json:"members_digest"`
	PartitionsDigest string `json:"partitions_digest"`
	// SignalDigests has only the signals that the strategy reads. Other
	// measurements of a live group may change.
	SignalDigests map[string]string `json:"signal_digests,omitempty"`
}

// pods returns the number of pods that the group was played with.
func (r *groupRecord) pods() int { return cmp.Or(r.Pods, r.Members) }

// recordOf returns the record of a strategy's runs.
func (o *options) recordOf(spec string) (r record) {
	topics := o.traits.Topics
	if o.own != nil {
		topics = o.own.Scenario.Group.Topics
		r.Group = o.own.inputs[spec].record
	}

	if len(topics) > 0 {
		r.Topics = map[string]int32{}
	}
	for i := range topics {
		r.Topics[topics[i].Name] = topics[i].Partitions
	}
	return r
}

// recordGroup returns the record of a workload's first group. Baselines store
// the digests, so the text that goes into them must not change.
func recordGroup(g *strategy.Group, a strategy.Assignor) *groupRecord {
	r := &groupRecord{Name: g.Name, Members: len(g.Members), SignalDigests: map[string]string{}}
	topics := slices.SortedFunc(slices.Values(g.Topics), func(a, b strategy.Topic) int {
		return strings.Compare(a.Name, b.Name)
	})

	var names, partitions []string
	for _, t := range topics {
		names = append(names, t.Name)
		partitions = append(partitions, fmt.Sprintf("%q %q %v", t.Racks, t.LeaderRacks, t.Weights))
	}

	var members []string
	for _, m := range g.Members {
		subscription := names
		if m.Topics != nil {
			subscription = slices.Sorted(slices.Values(m.Topics))
		}
		members = append(members, fmt.Sprintf("%q %q %q %q %d %t %q",
			m.ID, m.InstanceID, m.Rack, m.Labels, max(1, m.Capacity), m.Draining, subscription))
		r.Static += oneIf(m.InstanceID != "")
	}
	r.MembersDigest, r.PartitionsDigest = digest(members), digest(partitions)

	for _, signal := range strategy.SignalsOf(a) {
		r.SignalDigests[signal] = digest(signalValues(signal, g.Members, topics))
	}
	return r
}

// signalValues formats a signal of each member and each topic.
func signalValues(signal string, members []strategy.Member, topics []strategy.Topic) (lines []string) {
	for _, m := range members {
		if signal == strategy.SignalUptime {
			lines = append(lines, m.Uptime.String())
		} else {
			lines = append(lines, fmt.Sprint(m.Signals[signal]))
		}
	}
	for _, t := range topics {
		lines = append(lines, fmt.Sprint(t.Signals[signal]))
	}
	return lines
}

func digest(lines []string) string {
	sum := sha256.Sum256([]byte(strings.Join(lines, "\n")))
	return hex.EncodeToString(sum[:8])
}

// mismatch says how a saved run's topics or group differ from those of the same
// run now. It returns "" if they are not known to differ.
func mismatch(before, after *baseline, id runID) string {
	was, is := before.records[id], after.records[id]
	switch {
	case (was.Group == nil) != (is.Group == nil):
		return "the baseline is of " + was.Group.String() + ", not " + is.Group.String()
	case before.otherTopics[id]:
		return "the baseline has other topics than " + topicList(is.Topics)
	case was.Topics == nil:
		return ""
	case !maps.Equal(was.Topics, is.Topics):
		return topicsMismatch(was.Topics, is.Topics)
	case was.Group == nil:
		return ""
	}
	return was.Group.mismatch(is.Group)
}

// topicsMismatch names only the topics that differ.
func topicsMismatch(was, is map[string]int32) string {
	if is == nil {
		return "the baseline has the topics " + topicList(was) + ", not the workload's own"
	}
	only := func(these, others map[string]int32) string {
		these = maps.Clone(these)
		maps.DeleteFunc(these, func(name string, partitions int32) bool { return others[name] == partitions })
		return topicList(these)
	}

	saved, now := only(was, is), only(is, was)
	switch {
	case saved == "":
		return "the baseline has other topics: it lacks " + now
	case now == "":
		return "the baseline has other topics: it also has " + saved
	}
	return "the baseline has other topics: " + saved + ", not " + now
}

func topicList(topics map[string]int32) string {
	var list []string
	for _, name := range slices.Sorted(maps.Keys(topics)) {
		list = append(list, fmt.Sprintf("%s=%d", name, topics[name]))
	}
	return enumerate(list)
}

// mismatch says how the saved group r differs from the present one, or returns
// "".
func (r *groupRecord) mismatch(now *groupRecord) string {
	renamed := r.Name != "" && now.Name != "" && r.Name != now.Name
	switch {
	case renamed || r.Members != now.Members || r.Static != now.Static:
		return "the baseline is of " + r.String() + ", not " + now.String()
	case r.pods() != now.pods():
		return fmt.Sprintf("the baseline plays the group as %s, not %d; see --pods",
			words.Count(r.pods(), "pod"), now.pods())
	case r.MembersDigest != now.MembersDigest:
		return "the baseline's members have other names, racks, labels, capacities or subscriptions"
	case r.PartitionsDigest != now.PartitionsDigest:
		return "the baseline's partitions have other racks or weights"
	}

	for _, signal := range slices.Sorted(maps.Keys(now.SignalDigests)) {
		if saved, ok := r.SignalDigests[signal]; ok && saved != now.SignalDigests[signal] {
			return "the baseline has other values of the signal " + signal
		}
	}
	return ""
}

// String describes a group. A nil record stands for a workload's own group.
func (r *groupRecord) String() string {
	if r == nil {
		return "the built-in groups"
	}
	text := "a group"
	if r.Name != "" {
		text = "group " + r.Name
	}

	text += " of " + words.Count(r.Members, "member")
	if r.Static > 0 {
		text += fmt.Sprintf(" (%d static)", r.Static)
	}
	return text
}

// A baseline without a record is either of a run without --topics, or from a
// release that did not record them. Its figures can still give it away.

// inferTopics marks the first saved run that must have had other topics than
// --topics gives.
func (c *comparing) inferTopics(ctx context.Context) {
	if c.own != nil || c.traits.Topics == nil {
		return
	}
	for _, k := range c.after.order {
		for _, seed := range c.after.seeds(c.before, k) {
			id := runID{k, seed}
			was, is := c.before.runs[k][seed], c.after.runs[k][seed]
			if c.before.records[id].Topics != nil || sameFigures(was, is) {
				continue
			}

			if placesOthers(was, is) || c.hadBuiltInTopics(ctx, id, was) {
				c.before.otherTopics[id] = true
				return
			}
			break // one seed is enough, and each costs a run
		}
	}
}

// placesOthers reports whether two runs of one workload and seed had different
// numbers of partitions. If every partition gets an owner, the number placed
// does not depend on the strategy.
func placesOthers(was, is bench.Total) bool {
	return was.Unassigned == 0 && is.Unassigned == 0 && was.Placed != notSaved && was.Placed != is.Placed
}

// hadBuiltInTopics reports whether a run without --topics gives the saved
// figures. A strategy that fails without those topics shows that it does not.
func (c *comparing) hadBuiltInTopics(ctx context.Context, id runID, saved bench.Total) bool {
	all := bench.All()
	w := all[slices.IndexFunc(all, func(w bench.Workload) bool { return w.Name == id.workload })]
	w, err := w.With(bench.Traits{Labels: c.traits.Labels, Racks: c.traits.Racks})
	if err != nil {
		return false
	}

	i := slices.IndexFunc(c.suite.Strategies, func(s bench.Strategy) bool { return s.Spec == id.strategy })
	r, err := bench.Run(ctx, w, id.seed, id.strategy, c.suite.Strategies[i].Assignor, bench.Options{})
	return err == nil && sameFigures(saved, r.Total)
}

// sameFigures ignores time and memory, as one seed never shows a change in
// them.
func sameFigures(was, is bench.Total) bool {
	return differences([]bench.Total{was}, []bench.Total{is}) == nil
}
