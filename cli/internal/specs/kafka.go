package specs

import (
	"strings"

	"github.com/assignkit/assignkit/cli/internal/brokerassign"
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

// KafkaNamesHelp is the help text about Kafka's assignor names.
const KafkaNamesHelp = `Kafka's own names work too: RangeAssignor (range-even), RoundRobinAssignor,
StickyAssignor, and CooperativeStickyAssignor or cooperative-sticky. Previews
also accept uniform and broker-range, which are models of the broker's assignors
(KIP-848).`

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

// parseAny is like parseClient, but also accepts the broker's assignors.
func parseAny(spec string) (strategy.Assignor, error) {
	if _, registered := strategy.Lookup(spec); !registered && brokerNames[spec] != nil {
		return brokerNames[spec], nil
	}
	return parseClient(spec)
}

// Ours translates Kafka's name for a client assignor into a strategy
// specification. It returns false for an unknown name.
func Ours(name string) (spec string, ok bool) {
	spec, ok = clientNames[strings.TrimPrefix(name, clientPackage)]
	return spec, ok
}
