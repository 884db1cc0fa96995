package source

import (
	"cmp"
	"context"
	"maps"
	"path"
	"slices"

	"github.com/assignkit/assignkit/cli/internal/membername"
	"github.com/assignkit/assignkit/simulation"
)

// resolve replaces the names of members in the next event with their ids.
func (s *Case) resolve(ctx context.Context, e simulation.Event) simulation.Event {
	switch e := e.(type) {
	case simulation.Join:
		return s.copyPod(numberInstances(e, s.Names()))
	case simulation.Leave:
		e.Members = s.selectIDs(ctx, e.Members)
		return e
	case simulation.Deploy:
		e.Members = s.selectIDs(ctx, e.Members)
		return e
	case simulation.Restart:
		e.Members = s.selectIDs(ctx, e.Members)
		return e
	case simulation.Set:
		e.Members = s.selectIDs(ctx, e.Members)
		return e
	}
	return e
}

// selectIDs returns the ids of the members with these names. A pattern that is about
// ids, or matches nothing, stays for the simulation to expand or to report.
func (s *Case) selectIDs(ctx context.Context, patterns []string) (ids []string) {
	origin, names := cmp.Or(s.Origin, &Origin{}), s.Names()
	successors := s.successors(ctx)

	for _, pattern := range patterns {
		found := membername.Find(pattern, names)
		if found == nil {
			found = origin.withClients(pattern)
		}
		if found == nil {
			found = origin.onHosts(pattern, names)

			// The simulation knows a pod's members better, as events may add some.
			if found != nil && s.Scenario.Hosts[found[0]] == origin.Hosts[found[0]] {
				ids = append(ids, hostAddress(pattern))
				continue
			}
		}
		if found == nil {
			ids = append(ids, pattern)
		}

		for _, id := range found {
			ids = append(ids, cmp.Or(successors[id], id))
		}
	}
	return ids
}

// withClients returns the KIP-848 members whose readable name matches a pattern. It
// returns none if the pattern matches a member's id, which takes precedence.
func (origin *Origin) withClients(pattern string) (ids []string) {
	for _, id := range slices.Sorted(maps.Keys(origin.Clients)) {
		if byID, _ := path.Match(pattern, id); byID {
			return nil
		}
		if byName, _ := path.Match(pattern, origin.Clients[id]); byName {
			ids = append(ids, id)
		}
	}
	return ids
}

// successors maps the ids of a real group's members to those that they have after
// the events so far. A restarted member keeps its client id and its host.
func (s *Case) successors(ctx context.Context) map[string]string {
	if s.Origin == nil || !s.restartsMembers() {
		return nil
	}

	successors := map[string]string{}
	for _, id := range s.membersAfter(ctx, s.Scenario.Events) {
		successors[Predecessor(id)] = id
	}
	return successors
}
