package source

import (
	"cmp"
	"context"
	"slices"

	"github.com/assignkit/assignkit/cli/internal/clients"
	"github.com/assignkit/assignkit/cli/internal/judge"
	"github.com/assignkit/assignkit/cli/internal/membername"
	"github.com/assignkit/assignkit/cli/internal/report/description"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// Describe returns the description of the case's initial group. restarts says
// that the command restarts members, even if no event of the case does.
func (s *Case) Describe(ctx context.Context, restarts bool) (*description.Group, error) {
	start := s.Scenario
	start.Events = nil
	if err := start.Check(); err != nil {
		return nil, err
	}

	group := &s.Scenario.Group
	sizes := s.podSizes()
	described := &description.Group{
		Name: group.Name, Members: len(group.Members), Topics: len(group.Topics),
		Pods: len(sizes), PodSizes: description.SpanOf(sizes), Assumed: slices.Clone(s.assumed),
	}
	described.Assume(s.podsAssumed)
	for _, member := range group.Members {
		if member.InstanceID != "" {
			described.Static++
		}
	}
	described.Partitions = partitionlist.Total(group.Topics)

	if origin := s.Origin; origin != nil {
		described.Brokers = origin.brokers
		described.Protocol = s.groupProtocol()
		described.Strategy = origin.Protocol
		described.Clients = s.clients()
		described.Notes = origin.notes
		described.Hot = description.HotPartitionOf(group, origin.unknownLags)
		if origin.MayHideIdle {
			described.Assume(idleAssumption)
		}
		if restarts || s.restartsMembers() {
			described.Assume(s.clientIDAssumption())
		}
	}

	err := s.describeLoads(ctx, described)
	return described, err
}

// describeLoads adds the present loads and the idle members.
func (s *Case) describeLoads(ctx context.Context, described *description.Group) error {
	table, err := strategy.Tabulate(s.countedGroup())
	if err != nil {
		return err
	}
	present := table.Assignment(table.Keepers())
	metrics, err := table.Measure(&present)
	if err != nil {
		return err
	}

	// Without owners, the members that sticky leaves idle are those that any
	// strategy must.
	hasOwners := metrics.Unassigned < metrics.Partitions
	if !hasOwners && described.Members > 0 {
		present, err = sticky.Assignor{}.Assign(ctx, table.Group)
		if err != nil {
			return err
		}
	}

	var counts []int
	for _, member := range table.Group.Members {
		count := present.Count(member.ID)
		counts = append(counts, count)
		if count == 0 && !member.Draining {
			described.Idle++
		}
	}

	if hasOwners {
		slices.SortFunc(counts, func(a, b int) int { return cmp.Compare(b, a) })
		described.Loads = &description.Load{
			Span: description.SpanOf(counts), Counts: counts,
			Balanced: metrics.Unassigned == 0 && metrics.Regret == 0, Unowned: metrics.Unassigned,
			MayBeIntended: !judge.ByCounts(described.Strategy),
			IdleHosts:     description.IdleHostsOf(table.Group.Members, s.Scenario.Hosts),
		}

		differs := func(m strategy.Member) bool { return m.Share() != table.Group.Members[0].Share() }
		described.Loads.ByCapacity = slices.ContainsFunc(table.Group.Members, differs)
	}
	return nil
}

// countedGroup returns the initial group as its leader sees it, without weights.
func (s *Case) countedGroup() *strategy.Group {
	group := judge.Unweighted(&s.Scenario.Group)
	names := make([]string, len(group.Topics))
	for i := range group.Topics {
		names[i] = group.Topics[i].Name
	}
	slices.Sort(names)

	group.Members = slices.Clone(group.Members)
	for i := range group.Members {
		member := &group.Members[i]
		if member.Topics == nil {
			member.Topics = names
		}
		if s.Scenario.Describe != nil {
			s.Scenario.Describe(member)
		}
	}
	return group
}

// groupProtocol returns a real group's protocol, or "" if the input does not
// show it.
func (s *Case) groupProtocol() string {
	hasClassicID := func(m strategy.Member) bool { return membername.ClientOf(m.ID) != m.ID }
	switch {
	case s.Origin.BrokerAssigned:
		return description.Consumer
	case slices.ContainsFunc(s.Scenario.Group.Members, hasClassicID):
		return description.Classic
	}
	return ""
}

// clients returns the clients of a real group, or nil unless those of all
// members are known.
func (s *Case) clients() (list []clients.Client) {
	group := &s.Scenario.Group
	for _, member := range s.shownMembers() {
		client := clients.ByClientID(group.Name, s.Origin.clientID(member.ID))
		if s.Origin.BrokerAssigned {
			// A user can set the client ID, but not the form of the member ID.
			client = cmp.Or(clients.ByMemberID(member.ID), client)
		}

		if client == "" {
			return nil
		}
		list = append(list, client)
	}

	slices.Sort(list)
	return slices.Compact(list)
}

// neverDrains reports whether the members of a real group are known to leave at
// once. Only assignkit's consumer drains, and only under the classic protocol.
func (s *Case) neverDrains() bool {
	return s.Origin != nil && (s.Origin.BrokerAssigned || clients.LackRevisions(s.clients()))
}

// shownMembers returns a real group's members, without the idle ones of which
// the input has only a count.
func (s *Case) shownMembers() []strategy.Member {
	return slices.DeleteFunc(slices.Clone(s.Scenario.Group.Members), func(m strategy.Member) bool {
		return len(m.Owned) == 0 && s.Origin.clientIDs[m.ID] == "" && s.Origin.Hosts[m.ID] == ""
	})
}

func (s *Case) restartsMembers() bool {
	return slices.ContainsFunc(s.Scenario.Events, func(e simulation.Event) bool {
		_, restarts := e.(simulation.Restart)
		_, deploys := e.(simulation.Deploy)
		return restarts || deploys
	})
}

// clientIDAssumption says what becomes of the client IDs of restarted members,
// which decide where their IDs sort. It returns "" if that is no guess.
func (s *Case) clientIDAssumption() string {
	group := &s.Scenario.Group
	if s.Origin.BrokerAssigned || len(group.Members) < 2 {
		return ""
	}

	hosts := map[string]map[string]bool{} // by client ID
	for _, member := range s.shownMembers() {
		clientID := s.Origin.clientID(member.ID)
		_, namesPod := clients.BeforePodName(clientID)
		switch {
		case member.InstanceID != "" || clients.ByClientID(group.Name, clientID) == clients.Java:
			continue
		case namesPod:
			return "client IDs hold the names of pods, so a restart changes them"
		case hosts[clientID] == nil:
			hosts[clientID] = map[string]bool{}
		}
		hosts[clientID][cmp.Or(s.Scenario.Hosts[member.ID], member.ID)] = true
	}

	// A client ID that several pods have comes from their common settings.
	for _, users := range hosts {
		if len(users) == 1 {
			return "a restarted member keeps its client ID"
		}
	}
	return ""
}

// assume adds an assumption for the case's description, unless it is empty.
func (s *Case) assume(text string) {
	if text != "" {
		s.assumed = append(s.assumed, text)
	}
}
