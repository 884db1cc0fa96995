package source

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/assignkit/assignkit/cli/internal/brokerassign"
	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/cli/internal/membername"
	"github.com/assignkit/assignkit/internal/words"
	"github.com/assignkit/assignkit/simulation"
)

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
