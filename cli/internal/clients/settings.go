package clients

import "slices"

// Advice is a short paragraph, and the line that it tells the user to paste.
type Advice struct {
	Text string `json:"text"`
	Line string `json:"line,omitempty"`
}

// SettingsPage is the manual's table of each client's settings.
const SettingsPage = "docs/assign/choose-a-strategy.md#settings-by-client"

// builtIn lists the strategies that each client has in the classic protocol. It
// omits those whose assignor of that name gives other results.
var builtIn = map[Client][]string{
	Java:        {"sticky", "range-even", "roundrobin"},
	Connect:     {"sticky", "range-even", "roundrobin"},
	Librdkafka:  {"sticky", "range-even", "roundrobin"},
	FranzGo:     {"sticky", "range-even", "roundrobin"},
	KafkaPython: {"sticky", "range-even", "roundrobin"},
	Sarama:      {"sticky", "range-even", "roundrobin"}, // roundrobin from 1.63
	Assignkit:   {"sticky", "range-even", "roundrobin", "sticky?per_topic"},
}

// Has reports whether the client has an assignor like a strategy.
func (c Client) Has(spec string) bool { return slices.Contains(builtIn[c], spec) }

// A Setting switches a running group of one client to sticky.
type Setting struct {
	How         string // what to do with Line, as a clause
	Line        string
	Cooperative bool // rebalances become cooperative
}

// StickySetting returns the setting that takes a group from the strategy of
// this protocol name to sticky, or to uniform if the broker assigns it. It
// returns false unless TestKafkaAdvice in internal/e2e/fleet follows that
// setting on the real client.
func (c Client) StickySetting(from string, brokerAssigns bool) (Setting, bool) {
	if brokerAssigns {
		if from != "range" || c != Java && c != Librdkafka {
			return Setting{}, false
		}
		setting := Setting{How: "set", Line: "group.remote.assignor=uniform"}
		if c == Java {
			setting.How = setInJava
		}
		return setting, true
	}

	// The present strategy stays in the list, because the broker rejects a
	// member that shares none with its group.
	present, known := map[string]string{"range": "Range", "roundrobin": "RoundRobin"}[from]
	if !known {
		return Setting{}, false
	}
	const javaPackage = "org.apache.kafka.clients.consumer."
	property := "partition.assignment.strategy=" + javaPackage + "CooperativeStickyAssignor," +
		javaPackage + present + "Assignor"

	var setting Setting
	switch c {
	case Java:
		setting = Setting{How: setInJava, Line: property}
	case Connect:
		setting = Setting{How: "add to the connector's configuration", Line: "consumer.override." + property}
	case Librdkafka: // it refuses a list of eager and cooperative strategies
		setting = Setting{
			How: "stop all members, and then set", Line: "partition.assignment.strategy=cooperative-sticky",
			Cooperative: true,
		}
	case FranzGo:
		setting = Setting{
			How: "set", Line: "kgo.Balancers(kgo.CooperativeStickyBalancer(), kgo." + present + "Balancer())",
			Cooperative: true,
		}
	case Sarama: // eager, because libraries that wrap Sarama expect a session to end with each rebalance
		setting = Setting{
			How: "set",
			Line: "config.Consumer.Group.Rebalance.GroupStrategies = []sarama.BalanceStrategy{" +
				"sarama.NewBalanceStrategySticky(), sarama.NewBalanceStrategy" + present + "()}",
		}
	case KafkaPython:
		setting = Setting{
			How:  "use version 3.0 or later, import the classes (see " + SettingsPage + "), and pass",
			Line: "partition_assignment_strategy=[StickyPartitionAssignor, " + present + "PartitionAssignor]",
		}
	default:
		return Setting{}, false
	}
	return setting, true
}

// setInJava warns of Spring Boot, whose client IDs are those of plain Java.
const setInJava = "set this, in Spring Boot with the prefix 'spring.kafka.consumer.properties.'"
