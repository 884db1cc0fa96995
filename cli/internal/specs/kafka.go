package specs

import (
	"strings"

	"github.com/assignkit/assignkit/cli/internal/brokerassign"
	"github.com/assignkit/assignkit/cli/internal/clientassign"
	"github.com/assignkit/assignkit/strategy"
)

// The names of Kafka's assignors are not registered with package strategy. If
// they were, a user's program that registers the same name would panic.

const clientPackage = "org.apache.kafka.clients.consumer."

// clientNames maps Kafka's names for client assignors to specifications.
var clientNames = map[string]string{
	"RangeAssignor":             "range-even",
	"RoundRobinAssignor":        "roundrobin",
	"StickyAssignor":            "sticky",
	"CooperativeStickyAssignor": "sticky?cooperative",
	"cooperative-sticky":        "sticky?cooperative",
}

// brokerNames maps the names of Kafka's broker-side assignors to Go
// implementations that simulate them.
var brokerNames = map[string]strategy.Assignor{
	"uniform":         brokerassign.Uniform{},
	"UniformAssignor": brokerassign.Uniform{},
	"broker-range":    brokerassign.Range{},
	"org.apache.kafka.coordinator.group.assignor.UniformAssignor": brokerassign.Uniform{},
	"org.apache.kafka.coordinator.group.assignor.RangeAssignor":   brokerassign.Range{},
}

// A clientModel simulates the assignor of a client other than Java's.
type clientModel struct {
	assignor strategy.Assignor
	summary  string
}

var clientModels = map[string]clientModel{
	"sarama-range":           {clientassign.SaramaRange{}, "a model of Sarama's range strategy"},
	"sarama-1.63-roundrobin": {clientassign.SaramaRoundRobin{}, "a model of Sarama's round-robin from 1.63"},
	"kafka-go-range":         {clientassign.KafkaGoRange{}, "a model of kafka-go's range balancer"},
	"kafka-go-roundrobin":    {clientassign.KafkaGoRoundRobin{}, "a model of kafka-go's round-robin balancer"},
	"sarama-roundrobin": {
		clientassign.SaramaRoundRobin{TextOrder: true}, "a model of Sarama's round-robin up to 1.62",
	},
}

// ClientModel returns the model of another client's assignor that has this
// name. It returns false if there is none, or if a registered strategy has the
// name.
func ClientModel(name string) (strategy.Assignor, bool) {
	if _, registered := strategy.Lookup(name); registered {
		return nil, false
	}
	model, ok := clientModels[name]
	return model.assignor, ok
}

// KafkaNamesHelp is the help text about Kafka's assignor names.
const KafkaNamesHelp = `Kafka's own names work too: RangeAssignor (range-even), RoundRobinAssignor,
StickyAssignor, and CooperativeStickyAssignor or cooperative-sticky. Previews
also accept uniform and broker-range, which are models of the broker's assignors
(KIP-848), and models of those that differ from Java's in other clients:
sarama-range, sarama-roundrobin (up to Sarama 1.62), sarama-1.63-roundrobin,
kafka-go-range and kafka-go-roundrobin.`

// parseClient is like [strategy.Parse], but also accepts Kafka's names for
// client assignors. A registered strategy of the same name takes precedence.
func parseClient(spec string) (strategy.Assignor, error) {
	if _, registered := strategy.Lookup(spec); !registered {
		if ours, ok := Ours(spec); ok {
			spec = ours
		}
	}
	return strategy.Parse(spec)
}

// parseAny is like parseClient, but also accepts the models of the broker's and
// of other clients' assignors.
func parseAny(spec string) (strategy.Assignor, error) {
	if _, registered := strategy.Lookup(spec); !registered && brokerNames[spec] != nil {
		return brokerNames[spec], nil
	}
	if model, ok := ClientModel(spec); ok {
		return model, nil
	}
	return parseClient(spec)
}

// Ours translates Kafka's name for a client assignor into a strategy
// specification. It returns false for an unknown name.
func Ours(name string) (spec string, ok bool) {
	spec, ok = clientNames[strings.TrimPrefix(name, clientPackage)]
	return spec, ok
}
