// Package deploy describes a rolling deploy in explanations, traces and
// reports. Package succession decides who waits for whom.
package deploy

import (
	"fmt"
	"maps"
	"slices"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/strategy"
)

// The names of the [protocol.Role] values. Traces store them.
const (
	AwaitsPredecessor = "awaits_predecessor"
	AwaitsSuccessor   = "awaits_successor"
	Successor         = "successor"
	Predecessor       = "predecessor"
	HandsBack         = "hands_back"
)

var codes = map[string]protocol.Role{
	AwaitsPredecessor: protocol.RoleAwaitsPredecessor,
	AwaitsSuccessor:   protocol.RoleAwaitsSuccessor,
	Successor:         protocol.RoleSuccessor,
	Predecessor:       protocol.RolePredecessor,
	HandsBack:         protocol.RoleHandsBack,
}

// A Role is a [protocol.Succession] in its JSON form. It is zero for a member
// that has no part in a deploy.
type Role struct {
	Name    string `json:"role"`
	Partner string `json:"partner,omitempty"` // a member id
}

// RoleOf converts the leader's response to a member.
func RoleOf(s protocol.Succession) Role {
	for name, code := range codes {
		if code == s.Role {
			return Role{Name: name, Partner: s.Partner}
		}
	}
	return Role{}
}

// DecodeRole reads an assignment's user data. Malformed data has no role.
func DecodeRole(userData []byte) Role {
	u, _, _ := protocol.DecodeUserData(userData)
	return RoleOf(u.Succession)
}

// Waits reports whether the member has yet to get a partner.
func (r Role) Waits() bool { return codes[r.Name].Waits() }

// SeemsDraining returns what the assignor sees, given what the member reports.
func (r Role) SeemsDraining(reported bool) bool {
	return r.Name == AwaitsPredecessor || r.Name == HandsBack || reported && !r.Waits()
}

// IsDraining is the inverse of SeemsDraining.
func (r Role) IsDraining(seems bool) bool {
	return r.Name == AwaitsSuccessor || seems && !r.Waits() && r.Name != HandsBack
}

// Roles holds the members that wait or have a partner, by member id.
type Roles map[string]Role

// Add records a member's role, unless it is zero.
func (rs Roles) Add(id string, r Role) {
	if r.Name != "" {
		rs[id] = r
	}
}

// Sentences says who waits for whom, without full stops. After limit sentences,
// a last one counts the others.
func (rs Roles) Sentences(limit int) (list []string) {
	for _, id := range slices.Sorted(maps.Keys(rs)) {
		r := rs[id]
		text := protocol.Succession{Role: codes[r.Name], Partner: r.Partner}.String()
		if text != "" && r.Name != Successor { // its predecessor's sentence names it
			list = append(list, id+" "+text)
		}
	}

	if rest := len(list) - limit; rest > 1 {
		list = append(list[:limit], fmt.Sprintf("%d more members wait or hand over", rest))
	}
	return list
}

// Show changes members to what the leader shows its assignor.
func (rs Roles) Show(members []strategy.Member) {
	for i := range members {
		m := &members[i]
		r := rs[m.ID]
		m.Draining = r.SeemsDraining(m.Draining)
		if r.Name != Predecessor {
			continue
		}

		k := slices.IndexFunc(members, func(other strategy.Member) bool { return other.ID == r.Partner })
		if k >= 0 {
			m.Releasing = m.Owned
			members[k].Expecting = slices.Concat(members[k].Expecting, m.Owned)
		}
	}
}
