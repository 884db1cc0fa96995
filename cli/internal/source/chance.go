package source

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/assignkit/assignkit/cli/internal/chance"
	"github.com/assignkit/assignkit/cli/internal/clients"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// restarted matches the suffix that a simulation gives a restarted member's ID.
var restarted = regexp.MustCompile(`~\d+$`)

// Predecessor returns the ID with which a simulated member first joined.
func Predecessor(id string) string { return restarted.ReplaceAllString(id, "") }

// Orders says which of the members in a result can sort in another order. Static
// members cannot, because they sort by instance ID.
func (s *Case) Orders(result *simulation.Result) (orders chance.Orders) {
	ids := s.givenIDs()
	seen := map[string]bool{}
	for _, step := range result.Expand(simulation.Members) {
		for i := range step.Group.Members {
			m := &step.Group.Members[i]
			if m.InstanceID != "" || seen[m.ID] {
				continue
			}
			seen[m.ID] = true

			if prefix, free := ids.prefixOf(m.ID); free {
				orders.Free = append(orders.Free, chance.Member{ID: m.ID, Prefix: prefix})
			} else {
				orders.Fixed = append(orders.Fixed, m.ID)
			}
		}
	}

	slices.Sort(orders.Fixed)
	return orders
}

// givenIDs holds what the input says about member IDs.
type givenIDs struct {
	chosen  map[string]bool   // the names that the user chose
	real    map[string]string // the IDs of a real group's members, and their client IDs
	clients map[string]int    // the number of real dynamic members with each client ID
	copies  map[string]string // the client IDs of the members of new pods; see copyPod
	random  bool              // IDs do not begin with the client ID, as under KIP-848
}

// givenIDs sorts the member IDs of the case into those of a real group and
// those that the user chose.
func (s *Case) givenIDs() givenIDs {
	origin := cmp.Or(s.Origin, &Origin{})
	ids := givenIDs{
		chosen: map[string]bool{}, real: map[string]string{}, clients: map[string]int{}, random: origin.BrokerAssigned,
		copies: origin.clientIDs,
	}

	choose := func(members []strategy.Member) {
		for _, m := range members {
			ids.chosen[m.ID] = true
		}
	}
	observe := func(members []strategy.Member) {
		for _, m := range members {
			client := origin.clientID(m.ID)
			ids.real[m.ID] = client
			if m.InstanceID == "" {
				ids.clients[client]++
			}
		}
	}

	// Names that were generated from a count are neither real nor chosen.
	switch {
	case s.Origin != nil || s.Past != nil:
		observe(s.Scenario.Group.Members)
	case !s.counted:
		choose(s.Scenario.Group.Members)
	}

	for _, e := range s.Scenario.Events {
		switch e := e.(type) {
		case simulation.Join:
			choose(e.Members)
		case simulation.Change: // from a trace
			observe(e.Join)
		}
	}
	return ids
}

// prefixOf reports whether a member's place is left to chance, and what its ID
// would then begin with. A classic member's ID is its client ID, a dash and a UUID.
func (ids givenIDs) prefixOf(id string) (prefix string, free bool) {
	if _, exists := ids.real[id]; exists {
		return "", false
	}
	if ids.random {
		return "", true
	}

	first := Predecessor(id)
	if client, replaces := ids.real[first]; replaces {
		if prefix, namesPod := clients.BeforePodName(client); namesPod {
			return prefix, true
		}
		if strings.HasPrefix(first, client+"@") { // the import has no member IDs
			return client + "@", ids.clients[client] > 1
		}
		return client + "-", ids.clients[client] > 1
	}
	if client := ids.copies[first]; client != "" {
		return client + "-", true
	}
	if ids.chosen[id] || ids.chosen[first] {
		// A name in a real group stands for a client ID, which others may have too.
		return first + "-", ids.clients[first] > 0
	}
	return "", true
}

// countsMembers reports whether a scenario file gives its members as a count.
func countsMembers(text []byte, s *simulation.Scenario) bool {
	members := s.Group.Members
	sameID := func(a, b strategy.Member) bool { return a.ID == b.ID }
	if !slices.EqualFunc(members, simulation.NewMembers(nil, len(members)), sameID) {
		return false
	}

	// A scenario does not keep how it was written, and a list may have these names too.
	var file struct{ Members any }
	_ = yaml.Unmarshal(text, &file) // simulation.Read has accepted the text
	_, listed := file.Members.([]any)
	return !listed
}
