package simulate

import (
	"maps"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// sharedLabels returns the labels that all members have with the same value.
func sharedLabels(members []strategy.Member) map[string]string {
	if len(members) == 0 {
		return nil
	}
	shared := maps.Clone(members[0].Labels)
	for i := range members {
		maps.DeleteFunc(shared, func(name, value string) bool {
			own, ok := members[i].Labels[name]
			return !ok || own != value
		})
	}
	return shared
}

// hostsOf returns the hosts of some members.
func hostsOf(members []strategy.Member, hosts map[string]string) map[string]string {
	some := map[string]string{}
	for i := range members {
		if host := hosts[members[i].ID]; host != "" {
			some[members[i].ID] = host
		}
	}
	return some
}

// plainMembersNote says that added members lack the racks and capacities that
// present ones have. It returns "" if those have none.
func plainMembersNote(present []strategy.Member) string {
	special := func(m strategy.Member) bool { return m.Rack != "" || m.Share() > 1 }
	if !slices.ContainsFunc(present, special) {
		return ""
	}
	return "The members that --what-if adds have no rack, and a capacity of 1. " +
		"To choose those, use --join N,rack=NAME,capacity=N instead."
}

// labelDoubt names the labels that a present member has and no added member has.
// It returns "" if there are none.
func labelDoubt(s *simulation.Scenario, added []strategy.Member) string {
	lacking := labelNames(s, s.Group.Members)
	for name := range labelNames(s, added) {
		delete(lacking, name)
	}
	if len(lacking) == 0 {
		return ""
	}
	names := output.Clean(strings.Join(slices.Sorted(maps.Keys(lacking)), ", "))
	return "the members that --what-if adds lack these labels: " + names +
		". To choose their labels, use --join N,label.NAME=VALUE instead"
}

// labelNames returns the members' labels, including those from a member table
// and the label for hosts.
func labelNames(s *simulation.Scenario, members []strategy.Member) map[string]bool {
	names := map[string]bool{}
	for _, m := range members {
		if s.Describe != nil {
			s.Describe(&m)
		}
		for name := range m.Labels {
			names[name] = true
		}
		if s.HostLabel != "" && s.Hosts[m.ID] != "" {
			names[s.HostLabel] = true
		}
	}
	return names
}
