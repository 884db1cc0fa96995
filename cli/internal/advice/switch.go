// Package advice words what simulate and bench recommend for a group: which
// strategy its client has, how to select it, and what the change gives up.
package advice

import (
	"fmt"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/cli/internal/clients"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/report/description"
	"github.com/assignkit/assignkit/cli/internal/source"
	"github.com/assignkit/assignkit/cli/internal/specs"
	"github.com/assignkit/assignkit/simulation"
)

// The strategies that advice can name.
const (
	sticky      = "sticky"
	perTopic    = "sticky?per_topic"
	kafkaRange  = "range-even"
	roundRobin  = "roundrobin"
	uniform     = "uniform"
	brokerRange = "broker-range"
)

// kindOf returns the strategy that a specification selects, under any name and
// rebalance protocol. It returns "" for one that advice cannot name.
func kindOf(spec string) string {
	if ours, isKafkas := specs.Ours(spec); isKafkas {
		spec = ours
	}
	spec = strings.NewReplacer("?cooperative&", "?", "?cooperative", "", "&cooperative", "").Replace(spec)
	if !slices.Contains([]string{sticky, perTopic, kafkaRange, roundRobin, uniform, brokerRange}, spec) {
		return ""
	}
	return spec
}

// A Switch is a change of strategy that a command recommends.
type Switch struct {
	Group *description.Group
	// Own is the model of a real group's strategy, or nil for another group.
	Own *source.OwnStrategy
	// Start is the group without events, under its present strategy.
	Start *simulation.Step
	To    string // the specification of the better strategy
	// Failing lists the strategies that have failed an assertion.
	Failing []string

	// The moves that the command has measured, with each strategy.
	MovesBefore, MovesAfter float64
}

// Advise returns the price of the switch and the way to make it, and then any
// easier alternative. It returns nil for a strategy that no client has built
// in, such as a rules file, for a failing one, and for the one that the group
// has.
func (s *Switch) Advise() []clients.Advice {
	to := kindOf(s.To)
	var sentences []string
	if isBrokers(s.Group) && to == sticky {
		to = uniform
		sentences = append(sentences, "Of the broker's assignors, uniform is the one like sticky.")
	}
	needsBroker := to == uniform || to == brokerRange
	if to == "" || s.fails(to) || needsBroker != isBrokers(s.Group) || s.Own != nil && kindOf(s.Own.Spec) == to {
		return nil
	}

	used := s.clients()
	if lacking := lacks(used, to); lacking != "" && !isBrokers(s.Group) {
		return []clients.Advice{{Text: fmt.Sprintf("%s has no assignor like %s.", lacking, to)}}
	}

	setting, tried := s.setting(used, to)
	sentences = append(sentences, s.effects(to, used, setting)...)
	if s.MovesAfter > s.MovesBefore {
		sentences = append(sentences, fmt.Sprintf("%s takes more moves here: %s, against %s.",
			to, output.Number(s.MovesAfter), output.Number(s.MovesBefore)))
	}

	if tried {
		sentences = append(sentences, fmt.Sprintf("To use %s in %s, %s:", to, used[0], setting.How))
	} else {
		sentences = append(sentences, fmt.Sprintf("To use %s, see %s.", to, clients.SettingsPage))
	}

	list := []clients.Advice{{Text: output.Clean(strings.Join(sentences, " ")), Line: setting.Line}}
	if to == sticky && s.roundRobinSavesStop(used) && !s.fails(roundRobin) {
		losses := append([]string{"sticky's few moves"}, lossesOf(s.Start, roundRobin, used)...)
		text := "roundrobin gives the same balance. It is eager like range, so the members need not stop: " +
			"list it in front of range. It gives up " + enumerate(losses) + "."
		list = append(list, clients.Advice{Text: output.Clean(text)})
	}
	return list
}

// roundRobinSavesStop reports whether roundrobin evens a group that range leaves
// uneven, and that may have to stop for sticky, as librdkafka must.
func (s *Switch) roundRobinSavesStop(used []clients.Client) bool {
	mayStop := used == nil || slices.Contains(used, clients.Librdkafka)
	isEagerRange := s.Own != nil && s.Own.Protocol == "range" && s.Own.Reproduces
	return mayStop && isEagerRange && areAlike(s.Start.Group) && !hasEvenTotals(s.Start)
}

// effects says what the switch gives up, and what changes for the callbacks.
// setting is zero if there is none to paste.
func (s *Switch) effects(to string, used []clients.Client, setting clients.Setting) (sentences []string) {
	const callbacks = ": your revoke and assign callbacks then get only the partitions that move."
	losses := lossesOf(s.Start, to, used)

	switch {
	case isBrokers(s.Group): // its rebalances are the same under any assignor
	case s.Own != nil && strings.HasPrefix(s.Own.Protocol, "cooperative-"):
		if to == kafkaRange || to == roundRobin {
			losses = append(losses, lostCooperation)
		}
	case setting.Cooperative:
		sentences = []string{"Rebalances become cooperative" + callbacks}
	case setting.Line == "" && to == sticky:
		sentences = []string{"In some clients, sticky makes rebalances cooperative" + callbacks}
	}

	if losses == nil {
		return sentences
	}
	return slices.Insert(sentences, 0, to+" gives up "+enumerate(losses)+".")
}

// fails reports whether a kind of strategy has failed an assertion.
func (s *Switch) fails(kind string) bool {
	return slices.ContainsFunc(s.Failing, func(spec string) bool { return kindOf(spec) == kind })
}

// clients returns the group's clients, or nil if they are unknown. A model may
// show the client where the IDs do not.
func (s *Switch) clients() []clients.Client {
	if s.Group.Clients == nil && s.Own != nil {
		if client := clients.ByModel(s.Own.Spec); client != "" {
			return []clients.Client{client}
		}
	}
	return s.Group.Clients
}

// setting returns the line to paste. That needs the name of the present
// strategy, and IDs that show one client: in a mixed group, the clients' lines
// could select different protocols.
func (s *Switch) setting(used []clients.Client, to string) (clients.Setting, bool) {
	if s.Own == nil || s.Own.Inferred || len(s.Group.Clients) != 1 || to != sticky && to != uniform {
		return clients.Setting{}, false
	}
	return used[0].StickySetting(s.Own.Protocol, isBrokers(s.Group))
}

// isBrokers reports whether the broker assigns a group, which may be nil.
func isBrokers(g *description.Group) bool { return g != nil && g.Protocol == description.Consumer }

// lacks returns a client that has no assignor like a strategy, or "".
func lacks(used []clients.Client, kind string) clients.Client {
	for _, client := range used {
		if !client.Has(kind) {
			return client
		}
	}
	return ""
}

func enumerate(items []string) string {
	last := len(items) - 1
	if last == 0 {
		return items[0]
	}
	return strings.Join(items[:last], ", ") + ", and " + items[last]
}
