package simulation

import (
	"maps"
	"slices"

	"github.com/assignkit/assignkit/internal/words"
	"github.com/assignkit/assignkit/strategy"
)

// checkHosts refuses a host for a member that the initial group lacks.
func (s *state) checkHosts(hosts map[string]string) error {
	for _, id := range slices.Sorted(maps.Keys(hosts)) {
		if _, ok := s.known[id]; !ok {
			return fail(id, "host %q is given to %q, which is no initial member", hosts[id], id)
		}
	}
	return nil
}

// place records a joining member's host, which may be "". It returns the member
// with the host in its label, if the scenario has one for that.
func (s *state) place(joiner strategy.Member, host string) strategy.Member {
	if host == "" {
		delete(s.hosts, joiner.ID) // an earlier member may have had this id
		return joiner
	}

	if s.hosts == nil {
		s.hosts = map[string]string{}
	}
	s.hosts[joiner.ID] = host

	if s.hostLabel != "" {
		joiner.Labels = overlaid(joiner.Labels, map[string]string{s.hostLabel: host})
	}
	return joiner
}

// onHosts returns the members whose host has this name or matches it.
func (s *state) onHosts(pattern string) (found []*strategy.Member) {
	for i := range s.members {
		host := s.hosts[s.members[i].ID]
		matched, _ := matches(pattern, host) // a malformed pattern may still be the exact name
		if host != "" && (matched || host == pattern) {
			found = append(found, &s.members[i])
		}
	}
	return found
}

// hostNames returns the hosts of the present members, in natural order.
func (s *state) hostNames() []string {
	var names []string
	for i := range s.members {
		if host := s.hosts[s.members[i].ID]; host != "" {
			names = append(names, host)
		}
	}

	slices.SortFunc(names, words.CompareNatural)
	return slices.Compact(names)
}

// A pod holds members that stop and start together.
type pod struct {
	host    string // "" for a member without one
	members []*strategy.Member
}

// pods groups members by host, in the order of each pod's first member. A
// member without a host is a pod of its own.
func (s *state) pods(members []*strategy.Member) []pod {
	var list []pod
	indexOf := map[string]int{}
	for _, member := range members {
		host := s.hosts[member.ID]
		index, seen := indexOf[host]
		if !seen || host == "" {
			index = len(list)
			indexOf[host] = index
			list = append(list, pod{host: host})
		}
		list[index].members = append(list[index].members, member)
	}
	return list
}

// hasStatic reports whether any of the pod's members is static.
func (p pod) hasStatic() bool {
	return slices.ContainsFunc(p.members, func(m *strategy.Member) bool { return m.InstanceID != "" })
}

// name returns what a step calls the pod. id is that of its first member in
// the step.
func (p pod) name(id string) string {
	if len(p.members) == 1 {
		return id
	}
	return p.host
}
