package advice

import (
	"slices"

	"github.com/assignkit/assignkit/cli/internal/clients"
	"github.com/assignkit/assignkit/cli/internal/report/description"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// Unmodelled says how the assignor of a group's client differs from the
// strategy that stands for it in a result, or returns "". group may be nil.
func Unmodelled(group *description.Group, spec string, result *simulation.Result) string {
	uses := func(client clients.Client) bool { return group != nil && slices.Contains(group.Clients, client) }

	switch kind := kindOf(spec); {
	case uses(clients.Streams):
		return "Kafka Streams assigns its own tasks, and ignores any setting for a strategy. " +
			"None of these figures predicts what it does."
	case clients.ByModel(spec) == clients.KafkaGo:
		return "kafka-go takes partitions in the order in which the broker lists them, which is not modelled. " +
			"The counts hold, but the owners may differ."
	case !uses(clients.Librdkafka) || isBrokers(group):
	case kind == sticky && result.Ever(sharesTopics):
		return "librdkafka's cooperative-sticky tends to give a member a whole topic, which is not modelled. " +
			"The totals hold, but topics may be less even."
	case (kind == kafkaRange || kind == roundRobin) && result.Ever(mixesStatic):
		return "librdkafka orders a dynamic and a static member by their member IDs, which is not modelled: " +
			"static members come first here. Owners and moves may differ."
	}
	return ""
}

func mixesStatic(g *strategy.Group) bool {
	differs := func(m strategy.Member) bool { return (m.InstanceID == "") != (g.Members[0].InstanceID == "") }
	return slices.ContainsFunc(g.Members, differs)
}
