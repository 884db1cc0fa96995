package migrate

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"al.essio.dev/pkg/shellescape"

	"github.com/assignkit/assignkit/cli/internal/clients"
	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/internal/group/wire"
)

// A migration holds the steps of one or more deploys, up to the first failed
// step.
type migration struct {
	lists   [][]strategyName // the initial assignor list, then the list of each deploy
	members int
	static  bool
	steps   []step // steps[0] is the state before any restart
}

// A step is the restart of one member.
type step struct {
	deploy, member int    // both count from 1; they are 0 before the first restart
	away           string // assignor while the member is down; "" if the group is empty
	then           string // assignor after the member rejoins
	cooperative    int    // number of cooperative members
	refused        bool   // the join was rejected; the fields above describe the remaining members
}

// preview restarts members one by one.
func preview(ctx context.Context, lists [][]strategyName, members int, static bool) (*migration, error) {
	m := &migration{lists: lists, members: members, static: static}
	g := newGroup(lists[0], members, static)
	for _, x := range g.members {
		if code := g.enter(x); code != wire.None {
			return nil, fmt.Errorf("a member is rejected before the deploy: %w", code)
		}
	}
	if err := g.settle(); err != nil {
		return nil, err
	}
	m.steps = append(m.steps, step{then: g.protocol(), cooperative: g.cooperative()})
	for deploy, list := range lists[1:] {
		for i := range g.members {
			if err := ctx.Err(); err != nil {
				return nil, err
			}
			s, err := g.restart(i, list)
			if err != nil {
				return nil, err
			}
			s.deploy, s.member = deploy+1, i+1
			m.steps = append(m.steps, s)
			if s.refused {
				return m, nil
			}
		}
	}
	return m, nil
}

// restart restarts a member with a new assignor list.
func (g *group) restart(i int, list []strategyName) (s step, err error) {
	x := g.members[i]
	g.leave(x)
	if err := g.settle(); err != nil {
		return s, err
	}
	s.away = g.protocol()
	x.list = list
	switch code := g.enter(x); code {
	case wire.None:
	case wire.InconsistentGroupProtocol:
		s.refused = true
	default:
		return s, fmt.Errorf("member %d is rejected: %w", i+1, code)
	}
	if err := g.settle(); err != nil {
		return s, err
	}
	s.then, s.cooperative = g.protocol(), g.cooperative()
	return s, nil
}

// cooperative counts the members that rebalance cooperatively.
func (g *group) cooperative() int {
	n := 0
	for _, x := range g.members {
		if x.in && allCooperative(x.list) {
			n++
		}
	}
	return n
}

// refused returns the step in which the coordinator rejects a member, or nil if
// all steps succeed.
func (m *migration) refused() *step {
	if last := &m.steps[len(m.steps)-1]; last.refused {
		return last
	}
	return nil
}

// instead suggests two deploys to replace the failing deploy. In the first of
// the two, members offer both the old and the new assignors.
func (m *migration) instead() [][]strategyName {
	s := m.refused()
	if s == nil {
		return nil
	}
	was, list := m.lists[s.deploy-1], m.lists[s.deploy]
	bridge := slices.Clone(list)
	for _, n := range was {
		if !slices.ContainsFunc(list, func(o strategyName) bool { return o.wire == n.wire }) {
			bridge = append(bridge, n)
		}
	}
	return [][]strategyName{bridge, list}
}

// failure returns an error that suggests a fix if a step failed, or else nil.
func (m *migration) failure() error {
	s := m.refused()
	if s == nil {
		return nil
	}
	var flags []string
	for _, list := range m.instead() {
		flags = append(flags, "--to "+shellescape.Quote(joinSpecs(list)))
	}
	return cmdutil.Assertion("deploy %d fails: %s is rejected with INCONSISTENT_GROUP_PROTOCOL\nuse two deploys "+
		"instead, and finish the first before starting the second: %s", s.deploy, name(s.member),
		strings.Join(flags, " "))
}

func name(member int) string { return fmt.Sprintf("member-%d", member) }

// remarks returns the notes for the user, in step order.
func (m *migration) remarks() []string {
	var out []string
	for d := range m.lists[1:] {
		out = append(out, m.namesakes(d+1)...)
	}

	for i := range m.steps[1:] {
		before, after := &m.steps[i], &m.steps[i+1]
		where := fmt.Sprintf("deploy %d, %s: ", after.deploy, name(after.member))

		// Report a rejected member, or a change of the group's strategy.
		switch {
		case after.refused:
			out = append(out, where+fmt.Sprintf("rejected with INCONSISTENT_GROUP_PROTOCOL: it offers %s, but no "+
				"such strategy is supported by all other members. The group continues without it",
				names(m.lists[after.deploy])))
			continue
		case after.then != before.then && after.away == after.then:
			out = append(out,
				where+fmt.Sprintf("%s replaces %s as soon as this member stops", after.then, before.then))
		case after.then != before.then:
			out = append(out, where+fmt.Sprintf("%s replaces %s when this member rejoins", after.then, before.then))
		case after.away != "" && after.away != after.then:
			out = append(out, where+fmt.Sprintf("the group uses %s while this member is down", after.away))
		}

		// Report a change between eager, mixed and cooperative rebalancing.
		switch all := m.members; {
		case after.cooperative == all && before.cooperative < all:
			out = append(out, where+"the group is now cooperative: members keep their partitions during rebalances")
		case after.cooperative == 0 && before.cooperative > 0:
			out = append(out, where+"the group is now eager: each rebalance revokes all partitions")
		case before.cooperative == all || before.cooperative == 0 && after.cooperative > 0:
			out = append(out, where+"the group now mixes eager and cooperative members; the eager ones revoke all "+
				"their partitions in each rebalance")
		}
	}

	if slices.ContainsFunc(slices.Concat(m.lists[1:], m.instead()), mixesProtocols) {
		out = append(out, "librdkafka refuses a list of eager and cooperative strategies: stop all its members to "+
			"switch. For each client, see "+clients.SettingsPage)
	}
	return out
}

// mixesProtocols reports whether a list has eager and cooperative strategies.
func mixesProtocols(list []strategyName) bool {
	return !allCooperative(list) && slices.ContainsFunc(list, func(n strategyName) bool { return n.cooperative })
}

// namesakes warns about protocol name collisions in a deploy. A collision is a
// new strategy that uses the same protocol name as a different, old strategy.
func (m *migration) namesakes(deploy int) []string {
	var out []string
	for _, n := range m.lists[deploy] {
		for _, o := range m.lists[deploy-1] {
			if n.wire == o.wire && n.spec != o.spec {
				out = append(out, fmt.Sprintf("deploy %d: %s and %s have the same wire name, %s; until all members "+
					"have restarted, the strategy in effect depends on which member is the leader",
					deploy, o.spec, n.spec, n.wire))
			}
		}
	}
	return out
}

// names returns the protocol names, separated by commas.
func names(list []strategyName) string {
	words := make([]string, len(list))
	for i, n := range list {
		words[i] = output.Clean(n.wire)
	}
	return strings.Join(words, ",")
}
