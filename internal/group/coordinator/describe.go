package coordinator

import (
	"fmt"
	"strings"

	"github.com/assignkit/assignkit/internal/group/wire"
)

// State returns a group's state, generation and member count. An unknown group
// is [Empty].
func (m *Machine) State(name string) (s State, generation int32, members int) {
	g := m.lookup(name)
	return g.state, g.generation, len(g.members)
}

// Members returns the instance id of each member of a group, by member id. It
// is "" for a dynamic member.
func (m *Machine) Members(name string) map[string]string {
	instances := map[string]string{}
	for _, x := range m.lookup(name).members {
		instances[x.id] = x.instance
	}
	return instances
}

// Metadata returns a group's assignor, and what a member offered for it. Both
// are empty unless the group is stable.
func (m *Machine) Metadata(name, id string) (protocol string, metadata []byte) {
	g := m.lookup(name)
	if g.state != Stable {
		return "", nil
	}
	if x := g.member(id); x != nil {
		metadata = x.metadata(g.protocol)
	}
	return g.protocol, metadata
}

// Assignment returns a member's assignment, or nil unless its group is stable.
func (m *Machine) Assignment(name, id string) []byte {
	g := m.lookup(name)
	if x := g.member(id); x != nil && g.state == Stable {
		return x.assignment
	}
	return nil
}

// MayCommit reports whether the coordinator would now accept a commit by this
// member in this generation. It changes no state.
func (m *Machine) MayCommit(name, id, instance string, generation int32) bool {
	g := m.groups[name]
	if m.phase != Ready || g == nil {
		return false
	}
	return m.mayCommit(g, id, instance, generation) == wire.None
}

// Joining reports whether a member's JoinGroup request awaits its response.
func (m *Machine) Joining(name, id string) bool {
	x := m.lookup(name).member(id)
	return x != nil && x.joining != 0
}

// Describe renders the machine's phase, then one line per group.
func (m *Machine) Describe() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%v epoch=%d\n", m.phase, m.epoch)

	for _, g := range m.sorted() {
		fmt.Fprintf(&b, "group %s %v generation=%d", g.name, g.state, g.generation)
		if g.protocol != "" {
			fmt.Fprintf(&b, " protocol=%s leader=%s", g.protocol, g.leader)
		}
		for _, x := range g.members {
			fmt.Fprintf(&b, " %s", x.id)
			if x.joining != 0 {
				b.WriteString("(joining)")
			}
			if x.syncing != 0 {
				b.WriteString("(syncing)")
			}
		}
		for _, p := range g.pending {
			fmt.Fprintf(&b, " %s(pending)", p.id)
		}
		b.WriteByte('\n')
	}
	return b.String()
}

// Protocol returns the assignor that a group uses, "" for none.
func (m *Machine) Protocol(name string) string { return m.lookup(name).protocol }
