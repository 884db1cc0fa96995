package clients

import (
	"fmt"
	"slices"
)

// Advice is a sentence, and the line that it tells the user to paste.
type Advice struct {
	Text string `json:"text"`
	Line string `json:"line,omitempty"`
}

// A Switch is a change of strategy that a command recommends.
type Switch struct {
	From    string   // the present strategy, as migrate names it
	To      string   // the specification of the better one
	Clients []Client // the group's clients, or nil if unknown
	Broker  bool     // the broker assigns the group (KIP-848)
	Program string   // the name of this program
}

// A setting selects a strategy in one client.
type setting struct {
	client Client
	line   string
	offers string // the strategy that members then offer, as migrate names it
}

const (
	javaProperty   = "partition.assignment.strategy=org.apache.kafka.clients.consumer."
	saramaField    = "config.Consumer.Group.Rebalance.GroupStrategies = []sarama.BalanceStrategy"
	assignkitField = "config.Assignors = []strategy.Assignor"
	cooperative    = "cooperative-sticky"
)

// classicSettings lists the settings for each strategy. A client is left out if
// it lacks the strategy, or if its assignor of that name gives other results.
var classicSettings = map[string][]setting{
	"sticky": {
		{Java, javaProperty + "CooperativeStickyAssignor", cooperative},
		{Librdkafka, "partition.assignment.strategy=cooperative-sticky", cooperative},
		{FranzGo, "kgo.Balancers(kgo.CooperativeStickyBalancer())", cooperative},
		{Sarama, saramaField + "{sarama.NewBalanceStrategyCooperativeSticky()}", cooperative},
		{Assignkit, assignkitField + "{strategy.Cooperative(sticky.Assignor{})}", cooperative},
	},
	"range-even": {
		{Java, javaProperty + "RangeAssignor", "range-even"},
		{Librdkafka, "partition.assignment.strategy=range", "range-even"},
		{FranzGo, "kgo.Balancers(kgo.RangeBalancer())", "range-even"},
		{Sarama, saramaField + "{sarama.NewBalanceStrategyRange()}", "range-even"},
		{Assignkit, assignkitField + "{rangeassign.Assignor{Even: true}}", "range-even"},
	},
	"roundrobin": {
		{Java, javaProperty + "RoundRobinAssignor", "roundrobin"},
		{Librdkafka, "partition.assignment.strategy=roundrobin", "roundrobin"},
		{FranzGo, "kgo.Balancers(kgo.RoundRobinBalancer())", "roundrobin"},
		{Assignkit, assignkitField + "{roundrobin.Assignor{}}", "roundrobin"},
	},
}

// saramaSticky serves a group of Sarama alone, as all its versions have it. The
// settings of a mixed group must select one protocol name.
var saramaSticky = setting{Sarama, saramaField + "{sarama.NewBalanceStrategySticky()}", "sticky"}

// brokerSettings is like classicSettings, for the broker's assignors.
var brokerSettings = map[string][]setting{
	"uniform": {
		{client: Java, line: "group.remote.assignor=uniform"},
		{client: Librdkafka, line: "group.remote.assignor=uniform"},
		{client: FranzGo, line: "kgo.Balancers(kgo.CooperativeStickyBalancer()), kgo.ServerSideBalancer()"},
		{client: Assignkit, line: `config.ServerAssignor = "uniform"`},
	},
	"broker-range": {
		{client: Java, line: "group.remote.assignor=range"},
		{client: Librdkafka, line: "group.remote.assignor=range"},
		{client: FranzGo, line: "kgo.Balancers(kgo.RangeBalancer()), kgo.ServerSideBalancer()"},
		{client: Assignkit, line: `config.ServerAssignor = "range"`},
	},
}

// Advise returns the settings for the new strategy, and then the command that
// previews the deploys. It returns nil for a strategy that no client has built
// in, such as a rules file.
func (s Switch) Advise() (list []Advice) {
	if s.Broker && s.To == "sticky" && s.From != "uniform" {
		s.To = "uniform"
		list = append(list, Advice{Text: "Of the broker's assignors, uniform is the one like sticky."})
	}

	settings := classicSettings[s.To]
	if s.Broker {
		settings = brokerSettings[s.To]
	}
	if settings == nil {
		return nil
	}
	if s.To == "sticky" && slices.Equal(s.Clients, []Client{Sarama}) {
		settings = []setting{saramaSticky}
	}

	var chosen []setting
	for _, client := range s.likelyClients(settings) {
		i := slices.IndexFunc(settings, func(candidate setting) bool { return candidate.client == client })
		if i < 0 {
			list = append(list, Advice{Text: fmt.Sprintf("%s has no assignor like %s, so that needs another client.",
				client, s.To)})
			continue
		}

		chosen = append(chosen, settings[i])
		text := fmt.Sprintf("To use %s in %s, set:", s.To, client)
		if s.needsStop(settings[i]) {
			text = fmt.Sprintf("To use %s in librdkafka, stop all members, as it cannot offer eager and cooperative "+
				"assignors together in the deploys of '%s migrate'. Then set:", s.To, s.Program)
		}
		list = append(list, Advice{Text: text, Line: settings[i].line})
	}

	// The broker changes its assignor without any incompatible step.
	chosen = slices.DeleteFunc(chosen, s.needsStop)
	if s.Broker || len(chosen) == 0 || chosen[0].offers == s.From {
		return list
	}
	return append(list, s.migration(chosen[0].offers))
}

// needsStop reports whether a client cannot reach a setting in rolling deploys.
func (s Switch) needsStop(target setting) bool {
	changesProtocol := (target.offers == cooperative) != (s.From == cooperative)
	return target.client == Librdkafka && !s.Broker && changesProtocol
}

// likelyClients returns the group's clients. If those are unknown, it returns
// the other projects' clients that have a setting.
func (s Switch) likelyClients(settings []setting) []Client {
	if s.Clients != nil {
		return s.Clients
	}

	var list []Client
	for _, candidate := range settings {
		if candidate.client != Assignkit {
			list = append(list, candidate.client)
		}
	}
	return list
}

// migration says how a running group gets to a strategy.
func (s Switch) migration(to string) Advice {
	return Advice{
		Text: "In a running group, first deploy the new strategy in front of the present one, and then alone. " +
			"This previews the way from " + s.From + ":",
		Line: fmt.Sprintf("%s migrate --from %s --to %s,%[2]s --to %[3]s", s.Program, s.From, to),
	}
}
