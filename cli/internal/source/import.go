package source

import (
	"bufio"
	"fmt"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/cli/internal/clients"
	"github.com/assignkit/assignkit/cli/internal/cluster/live"
	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/source/kafkacli"
	"github.com/assignkit/assignkit/simulation"
)

// importGroup reads a group from the output of a Kafka tool, or from a trace.
func (o *Options) importGroup(file string, text *bufio.Reader) ([]Case, error) {
	if isTrace(text) {
		return o.importTrace(file, text)
	}

	groups, err := kafkacli.Read(file, text)
	if err != nil {
		return nil, err
	}
	imported, err := o.choose(file, groups)
	if err != nil {
		return nil, err
	}

	name := "group " + output.Clean(imported.Name)
	if imported.Name == "" {
		name = "the group"
	}
	for _, note := range slices.Concat(imported.Notes, live.RemarkPastEnd(imported.PastEnd)) {
		o.Say(fmt.Sprintf("%s: %s: %s", o.IO.Name, output.Clean(file), output.Clean(note)))
	}
	if err := o.checkImported(file, name, imported); err != nil {
		return nil, err
	}
	o.dropUnread(name, imported)

	group := imported.Strategy()
	notes := o.take(&group)

	// Most tools print assignments but no subscriptions, so these are assumed.
	assumed := readAllTopics
	counts := "no topic has more partitions than shown"
	switch {
	case o.Subscriptions == "owned":
		group.Members = withOwnedTopics(group.Members)
		assumed = readOwnedTopics
	case o.Subscriptions == "" && imported.ShowsSubscriptions():
		assumed = JoinersReadAllTopics
		counts = ""
	default:
		for i := range group.Members {
			group.Members[i].Topics = nil // nil subscribes to all topics, including those created later
		}
	}

	origin := &Origin{
		Protocol: imported.Protocol, BrokerAssigned: imported.BrokerAssigned, Clients: map[string]string{},
		MayHideIdle: imported.MayHideIdle(), GuessesTopics: assumed == readAllTopics,
		notes: notes, instancesUnknown: imported.InstancesUnknown,
	}
	for _, t := range imported.Topics {
		origin.unknownLags += t.UnknownLags()
	}
	for _, m := range imported.Members {
		origin.addClient(m.ID, m.InstanceID, m.ClientID, m.Host)
	}

	loaded := Case{Scenario: simulation.Scenario{Group: group}, Origin: origin}
	if origin.Protocol == "" && slices.Contains(loaded.clients(), clients.Streams) {
		origin.Protocol = "stream" // Kafka Streams has no other assignor
	}
	origin.Hint = importHint(origin, len(group.Topics))

	if len(group.Topics) > 1 {
		loaded.assume(assumed)
	}
	loaded.assume(counts)
	if assumed == readOwnedTopics {
		loaded.assume(o.joinerAssumption(&group))
	}
	if imported.StaticByID {
		loaded.assume("members whose IDs do not begin with their client ID are static")
	}
	return []Case{loaded}, nil
}

// importHint names what an import may lack, and what could change its assignment.
func importHint(origin *Origin, topics int) (hint string) {
	if origin.GuessesTopics && topics > 1 {
		hint += " If members read different topics, add --subscriptions owned."
	}
	if origin.instancesUnknown {
		hint += " If some members are static, include the output of --members."
	}
	return hint
}

// dropUnread leaves out the topics that no member reads, as the leader does.
func (o *Options) dropUnread(name string, g *kafkacli.Group) {
	guessed := !g.ShowsSubscriptions()
	if guessed && o.Subscriptions == "all" {
		return
	}
	topics := g.DropUnread()
	if len(topics) == 0 {
		return
	}
	list := output.Clean(strings.Join(topics, ", "))
	note := fmt.Sprintf("%s: %s: left out topics that no member reads: %s", o.IO.Name, name, list)
	if guessed {
		note += "; if members do subscribe to them, add --subscriptions all"
	}
	o.Say(note)
}

// choose returns the group named by --group. Without that flag, the input must
// contain exactly one group.
func (o *Options) choose(file string, groups []kafkacli.Group) (*kafkacli.Group, error) {
	if len(groups) == 1 && groups[0].Name == "" { // the input does not name the group
		groups[0].Name = o.Group
	}
	names := make([]string, len(groups))
	for i := range groups {
		names[i] = output.Clean(groups[i].Name)
		if o.Group != "" && groups[i].Name == o.Group {
			return &groups[i], nil
		}
	}
	switch {
	case o.Group != "":
		return nil, fmt.Errorf("%s: no group %q; available groups: %s", file, o.Group, strings.Join(names, ", "))
	case len(groups) > 1:
		return nil, cmdutil.Usage("%s has several groups: %s; choose one with --group", file, strings.Join(names, ", "))
	}
	return &groups[0], nil
}

// checkImported rejects an imported group that has nothing to simulate.
func (o *Options) checkImported(file, name string, g *kafkacli.Group) error {
	members := "has no active members"
	if g.MembersUnknown {
		members = "is shown without members"
	}
	switch {
	case g.Rebalancing:
		return fmt.Errorf("%s: %s is rebalancing; try again in a moment", file, name)
	case len(g.Members) > 0:
		return nil
	case len(g.Topics) == 0 && g.MembersUnknown:
		return fmt.Errorf("%s: only the state of %s is shown; describe its offsets or members as well", file, name)
	case len(g.Topics) == 0:
		return fmt.Errorf("%s: %s has no active members, and its partitions are not shown; describe it without "+
			"--members, and add members with --join N", file, name)
	case len(o.Events) == 0 && !o.AnyMembers:
		return fmt.Errorf("%s: %s %s; add some with --join N", file, name, members)
	case g.MembersUnknown:
		o.Say(fmt.Sprintf("%s: %s: %s %s, so it starts empty", o.IO.Name, output.Clean(file), name, members))
	}
	return nil
}
