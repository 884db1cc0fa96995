package strategy

// Protocol is a rebalance protocol of Kafka's classic consumer groups.
type Protocol uint8

const (
	// ProtocolEager makes members revoke all partitions before they rejoin, so
	// any partition can be reassigned immediately.
	ProtocolEager Protocol = iota
	// ProtocolCooperative lets members keep their partitions while they rejoin
	// (KIP-429). A partition that moves is withheld for one round, in which its
	// owner revokes it. It is assigned in the next round.
	ProtocolCooperative
)

// String returns "eager" or "cooperative".
func (p Protocol) String() string {
	if p == ProtocolCooperative {
		return "cooperative"
	}
	return "eager"
}

// Protocoler is an optional interface for an [Assignor] that declares its
// rebalance protocol. The default is eager. An assignor that returns
// [ProtocolCooperative] must never assign a partition that another member still
// owns. [Cooperative] ensures that for any assignor.
type Protocoler interface {
	Protocol() Protocol
}

// ProtocolOf returns an assignor's rebalance protocol. A member rebalances
// cooperatively only if all its assignors are cooperative.
func ProtocolOf(a Assignor) Protocol {
	if p, ok := As[Protocoler](a); ok {
		return p.Protocol()
	}
	return ProtocolEager
}
