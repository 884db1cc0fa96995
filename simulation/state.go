package simulation

import (
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/group/workload"
	"github.com/assignkit/assignkit/internal/suggest"
	"github.com/assignkit/assignkit/internal/words"
	"github.com/assignkit/assignkit/strategy"
)

// A state is the group between two steps. Its slices are shared with the steps
// of a [Result], so they are replaced and not changed in place. For the members,
// see [state.ownMembers].
type state struct {
	name       string
	generation int32 // generation of the last rebalance
	leader     string

	topics     []strategy.Topic // sorted by name
	topicNames []string
	partitions int64 // total partition count

	members   []strategy.Member // in canonical order, with the partitions that they own
	shared    bool              // a group or a clone may hold members
	known     map[string]member // keyed by member id
	instances map[string]string // instance id -> member id

	// While members drain, stopping has those that the event has removed, and
	// starting those that it has added and that wait for them. Neither are in
	// members, and both are in canonical order.
	stopping, starting []strategy.Member
	noDrain            bool // see Scenario.NoDrain
	eager              bool // see Scenario.Eager

	hosts     map[string]string // by member id; it keeps those of members that have left
	hostLabel string            // see Scenario.HostLabel

	describe func(*strategy.Member) // adjusts each member before a rebalance; see Scenario.Describe

	userDataFor string // see Scenario.UserDataFor

	effort int64 // work done so far; see [state.spend]
	size   int64 // partition count, summed over the steps so far
}

// member holds the simulation's own data about a [strategy.Member].
type member struct {
	allTopics bool // the member subscribes to all topics, including future ones
	instance  string
	initial   bool // the member has been in the group from the start
}

// A problem is an error that does not name its event yet. [inEvent] adds the
// event.
type problem struct{ subject, text string }

func (p *problem) Error() string { return p.text }

// fail returns a [problem]. The subject is the offending pattern, member or
// topic, or "". [Read] uses it to find the position in the file.
func fail(subject, format string, args ...any) error {
	return &problem{subject, fmt.Sprintf(format, args...)}
}

// newState returns the initial state of a scenario.
func newState(scenario *Scenario) (*state, error) {
	start := &state{
		name:        scenario.Group.Name,
		known:       map[string]member{},
		instances:   map[string]string{},
		hostLabel:   scenario.HostLabel,
		describe:    scenario.Describe,
		userDataFor: scenario.UserDataFor,
		eager:       scenario.Eager,
		noDrain:     scenario.NoDrain,
	}
	wrap := func(err error) error { return inEvent(0, "start", err) }

	// Topics come first, because a member with nil Topics subscribes to those
	// that exist.
	if len(scenario.Group.Topics) == 0 {
		return nil, wrap(fail("", "there are no topics"))
	}
	if err := start.create(scenario.Group.Topics); err != nil {
		return nil, wrap(err)
	}
	if _, err := start.update(&change{join: scenario.Group.Members, hosts: scenario.Hosts}); err != nil {
		return nil, wrap(err)
	}
	if err := start.checkHosts(scenario.Hosts); err != nil {
		return nil, wrap(err)
	}
	if err := start.countStep(); err != nil {
		return nil, wrap(err)
	}
	start.leader = scenario.Group.Leader

	// Group.Generation is the one being formed, and the state holds the last
	// one. The first round must also be newer than every member's claim.
	start.generation = max(0, scenario.Group.Generation-1)
	for i := range start.members {
		start.generation = max(start.generation, start.members[i].Generation)
		known := start.known[start.members[i].ID]
		known.initial = true
		start.known[start.members[i].ID] = known
	}
	if start.generation > maxGeneration {
		return nil, wrap(fail("", "generation %d exceeds the maximum, %d", start.generation, maxGeneration))
	}

	return start, nil
}

// clone returns a copy that later changes of s do not affect.
func (s *state) clone() *state {
	s.shared = true
	c := *s
	c.known = maps.Clone(s.known)
	c.instances = maps.Clone(s.instances)
	c.hosts = maps.Clone(s.hosts)
	return &c
}

// maxGeneration limits the initial generation, so that later ones cannot
// overflow.
const maxGeneration = 1 << 30

// inEvent converts err to an EventError.
func inEvent(number int, text string, err error) error {
	e := &EventError{Event: number, Text: text, Problem: err.Error()}
	if p, ok := errors.AsType[*problem](err); ok {
		e.subject = p.subject
	}
	return e
}

// group returns the assignor's input for the current generation.
func (s *state) group() *strategy.Group {
	s.shared = true
	group := &strategy.Group{
		Name:       s.name,
		Generation: s.generation,
		Topics:     s.topics,
		Members:    s.members,
	}
	if len(s.stopping) > 0 {
		group.Members = merged(slices.Clip(s.members), s.stopping)
	}
	group.Leader = s.leaderAmong(group.Members)

	group.Members = s.described(group.Members)
	return group
}

// described returns members as their leader knows them.
func (s *state) described(members []strategy.Member) []strategy.Member {
	if s.describe != nil {
		members = slices.Clone(members)
		for i := range members {
			s.describe(&members[i])
		}
	}

	// A live leader fills in missing load signals in the same way.
	return workload.WithTypicalSignals(members)
}

// leaderAmong returns the last leader, or the first member if that one has left.
func (s *state) leaderAmong(members []strategy.Member) string {
	leads := func(m strategy.Member) bool { return m.ID == s.leader }
	if len(members) == 0 || slices.ContainsFunc(members, leads) {
		return s.leader
	}
	return members[0].ID
}

// ownMembers returns s.members for changing in place. It copies them first if
// they are shared, and leaves room for one to join.
func (s *state) ownMembers() []strategy.Member {
	if s.shared {
		s.members = append(make([]strategy.Member, 0, len(s.members)+1), s.members...)
		s.shared = false
	}
	return s.members
}

// settle records each member's assigned partitions as owned in the current
// generation, and those that the hints announce as expected.
func (s *state) settle(assignment *strategy.Assignment, hints map[string]protocol.UserData) {
	for _, members := range [][]strategy.Member{s.ownMembers(), s.stopping} {
		for i := range members {
			members[i].Generation = s.generation
			if s.starting != nil {
				// A restart is the best case: the replacements join before the
				// moves of the drain begin.
				continue
			}

			members[i].Owned = assignment.Members[members[i].ID]
			members[i].Releasing = nil
			members[i].Expecting = hints[members[i].ID].Coming
		}
	}
}

// spend adds n items to the work done so far, and fails if the total exceeds
// maxEffort. The limit is needed because a short scenario can request thousands
// of steps with 100,000 members each.
func (s *state) spend(n int) error {
	s.effort += int64(n) + 1
	return s.afford(0)
}

// afford checks that processing n more items would not exceed maxEffort. It
// does not add them to the total.
func (s *state) afford(n int64) error {
	if s.effort+n > maxEffort {
		return fail("", "scenario too large: steps times members exceed %d at this point; use fewer members, or "+
			"larger deploy batches", maxEffort)
	}
	return nil
}

// countStep adds one step's partitions to the scenario's size, and fails if the
// size exceeds MaxSize.
func (s *state) countStep() error {
	s.size += s.partitions
	if s.size > MaxSize {
		return fail("",
			"scenario too large: steps times partitions exceed %d at this point; use fewer steps or partitions",
			MaxSize)
	}
	return nil
}

// match returns the distinct members that match a pattern, in natural id order.
func (s *state) match(patterns []string) ([]*strategy.Member, error) {
	if len(patterns) == 0 {
		return nil, fail("", "names no members")
	}

	var found []*strategy.Member
	for _, pattern := range patterns {
		// An exact id wins, even if it contains wildcard characters.
		if known, ok := s.known[pattern]; ok {
			found = append(found, s.find(pattern, known.instance))
			continue
		}

		before := len(found)
		if strings.ContainsAny(pattern, `*?[\`) {
			if err := s.spend(len(s.members)); err != nil {
				return nil, err
			}
			for i := range s.members {
				ok, err := matches(pattern, s.members[i].ID)
				if err != nil {
					return nil, fail(pattern, "pattern %q is malformed", pattern)
				}
				if ok {
					found = append(found, &s.members[i])
				}
			}
		}

		// Ids take precedence over hosts.
		if len(found) == before && len(s.hosts) > 0 {
			if err := s.spend(len(s.members)); err != nil {
				return nil, err
			}
			found = append(found, s.onHosts(pattern)...)
		}

		if len(found) == before {
			return nil, s.unknownMember(pattern)
		}
	}

	// Each member that is found costs several more operations.
	if err := s.spend(4 * len(found)); err != nil {
		return nil, err
	}

	// Several patterns may match the same member.
	slices.SortFunc(found, func(a, b *strategy.Member) int { return words.CompareNatural(a.ID, b.ID) })
	found = slices.CompactFunc(found, func(a, b *strategy.Member) bool { return a.ID == b.ID })
	return found, nil
}

// matches is like path.Match, but wildcards also match slashes.
func matches(pattern, id string) (bool, error) {
	slashless := func(s string) string { return strings.ReplaceAll(s, "/", "\x00") }
	return path.Match(slashless(pattern), slashless(id))
}

// find returns the member with this id, which must be in the group. It needs
// the instance id, because the canonical order depends on it.
func (s *state) find(id, instance string) *strategy.Member {
	wanted := strategy.Member{ID: id, InstanceID: instance}
	compare := func(a strategy.Member, b *strategy.Member) int { return a.Compare(b) }
	i, ok := slices.BinarySearchFunc(s.members, &wanted, compare)
	if !ok {
		panic(fmt.Sprintf("simulation: member %q is known and not in the group", id))
	}
	return &s.members[i]
}

func (s *state) unknownMember(pattern string) error {
	if len(s.members) == 0 {
		return fail(pattern, "no member %q: the group is empty", pattern)
	}

	// The pattern may be a client id or an instance id. A broker builds the
	// member id by appending a dash and a UUID, so suggest a wildcard.
	if slices.ContainsFunc(s.members, func(m strategy.Member) bool { return strings.HasPrefix(m.ID, pattern+"-") }) {
		return fail(pattern, "no member %q; did you mean %q?", pattern, pattern+"-*")
	}

	problem := fmt.Sprintf("no member %q%s", pattern, alternatives(pattern, ids(s.members)))
	if hosts := s.hostNames(); len(hosts) > 0 {
		problem += "; its hosts are " + enumerate(hosts)
	}
	return fail(pattern, "%s", problem)
}

// topic returns the index of a topic in s.topics.
func (s *state) topic(name string) (int, error) {
	i, ok := slices.BinarySearch(s.topicNames, name)
	if !ok {
		return 0, fail(name, "no topic %q%s", name, alternatives(name, s.topicNames))
	}
	return i, nil
}

// alternatives returns the hint of [nearest] and the first few of the group's
// members or topics.
func alternatives(written string, names []string) string {
	const most = 5
	if len(names) == 0 {
		return "; the group has none"
	}

	list := words.List(names, most)

	hint := nearest(written, names)
	switch {
	case hint == "":
		return "; the group has " + list
	case len(names) == 1:
		return hint
	}
	return hint + " The group has " + list
}

// nearest returns a "did you mean" hint, or "". To bound the time, it considers
// only the first 2000 names.
func nearest(written string, names []string) string {
	best := suggest.Nearest(written, names[:min(len(names), 2000)])
	if best == "" {
		return ""
	}
	return fmt.Sprintf("; did you mean %q?", best)
}
