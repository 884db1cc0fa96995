package bench

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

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
