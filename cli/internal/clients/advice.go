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
		{Sarama, saramaField + "{sarama.NewBalanceStrategySticky()}", "sticky"},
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

	var chosen []setting
	for _, client := range s.likelyClients(settings) {
		i := slices.IndexFunc(settings, func(candidate setting) bool { return candidate.client == client })
		if i < 0 {
			list = append(list, Advice{Text: fmt.Sprintf("%s has no assignor like %s, so that needs another client.",
				client, s.To)})
			continue
		}

		chosen = append(chosen, settings[i])
		list = append(list, Advice{Text: fmt.Sprintf("To use %s in %s, set:", s.To, client), Line: settings[i].line})
	}

	// The broker changes its assignor without any incompatible step.
	if s.Broker || len(chosen) == 0 {
		return list
	}
	return append(list, s.migration(chosen)...)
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

// migration says how a running group gets to the chosen settings.
func (s Switch) migration(chosen []setting) []Advice {
	const alone = "librdkafka cannot offer an eager and a cooperative assignor together, so stop all its members " +
		"before they switch."
	to := chosen[0].offers
	if to == s.From {
		return nil
	}

	command := s.Program + " migrate --from " + s.From + " --to " + to
	rolling := Advice{
		Text: "Members must share a strategy, so offer both for one deploy. This previews the way from " + s.From + ":",
		Line: command + "," + s.From + " --to " + to,
	}

	isLibrdkafka := func(candidate setting) bool { return candidate.client == Librdkafka }
	changesProtocol := (to == cooperative) != (s.From == cooperative)
	switch {
	case !changesProtocol || !slices.ContainsFunc(chosen, isLibrdkafka):
		return []Advice{rolling}
	case len(chosen) == 1:
		return []Advice{{Text: alone + " This shows why a rolling deploy fails:", Line: command}}
	}
	return []Advice{{Text: alone}, rolling}
}
