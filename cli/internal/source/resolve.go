package source

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/assignkit/assignkit/cli/internal/brokerassign"
	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/cli/internal/membername"
	"github.com/assignkit/assignkit/internal/words"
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

// checkCounts rejects a number in place of names, as in --leave 1, and shows
// the command with names. It leaves other mistakes to the simulation.
func (o *Options) checkCounts(ctx context.Context, c *Case) error {
	flags, _ := cmdutil.CutFlags(o.IO.Args, EventFlags()...)
	if len(flags) != len(o.Events) {
		return nil
	}
	args := o.IO.Args
	events := slices.Clone(c.Scenario.Events)
	first := len(events) - len(flags)
	for i, f := range flags {
		count, _, _ := strings.Cut(f.Value, ",")
		n, _ := strconv.Atoi(count)
		if n <= 0 || withMembers(events[first+i], nil) == nil {
			continue
		}
		ids := c.membersAfter(ctx, events[:first+i])
		if n > len(ids) || slices.Contains(ids, count) || membername.Find(count, c.Names()) != nil {
			continue
		}
		ids = ids[len(ids)-n:]
		events[first+i] = withMembers(events[first+i], ids)
		args = f.Replace(args, count, c.nameList(ids))
	}
	if slices.Equal(args, o.IO.Args) {
		return nil
	}
	err := c.Scenario.Check()
	if err != nil {
		return fmt.Errorf("%w; give names, not a number:%s", err, o.IO.Suggest(args...))
	}
	return nil
}

// withMembers returns an event that stops other members. It returns nil unless
// the event stops members by a single name or pattern.
func withMembers(e simulation.Event, ids []string) (changed simulation.Event) {
	var written []string
	switch e := e.(type) {
	case simulation.Leave:
		written = e.Members
		changed = simulation.Leave{Members: ids}
	case simulation.Restart:
		written = e.Members
		changed = simulation.Restart{Members: ids}
	case simulation.Deploy:
		written = e.Members
		e.Members = ids
		changed = e
	}
	if len(written) != 1 {
		return nil
	}
	return changed
}

// membersAfter returns the sorted member IDs after events, or nil if one fails.
func (s *Case) membersAfter(ctx context.Context, events []simulation.Event) []string {
	scenario := s.Scenario
	scenario.Events = events
	r, err := simulation.Run(ctx, &scenario, "", brokerassign.Range{}) // any cheap assignor will do
	if err != nil {
		return nil
	}
	return slices.SortedFunc(maps.Keys(r.Steps[len(r.Steps)-1].Assignment.Members), words.CompareNatural)
}

// nameList joins members' names with commas. It prefers a unique client ID,
// which is shorter than a member ID and outlasts it.
func (s *Case) nameList(ids []string) string {
	list := slices.Clone(ids)
	names := s.Names()
	for _, m := range names {
		i := slices.Index(ids, m.ID)
		if i >= 0 && m.Client != "" && slices.Equal(membername.Find(m.Client, names), []string{m.ID}) {
			list[i] = m.Client
		}
	}
	return strings.Join(list, ",")
}
