package loop

import "github.com/assignkit/assignkit/internal/group/membership"

// SaramaReason returns the reason that Sarama gives the coordinator, which
// brokers log. Reasons that Sarama does not have keep their text.
func SaramaReason(r membership.Reason) string {
	switch {
	case r.Cause == membership.FirstJoin:
		return ""
	case r.Cause == membership.GroupRebalances:
		return "group is rebalancing"
	case r.Cause == membership.UnknownMember:
		return "member id is not known by the group coordinator"
	case r.Cause == membership.OtherGeneration:
		return "generation id is not current"
	case r.Cause == membership.TopicsChanged:
		return "partitions were added to a subscribed topic"
	case r.Cause == membership.ShuttingDown && (r.Text == "closed" || r.Text == "its context ended"):
		return "the consumer is being closed"
	}
	return r.Text
}
