package consumer

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// A GroupProtocol is how members and their coordinator rebalance. Its values are
// those of Kafka's group.protocol.
type GroupProtocol string

// Values of [Config.GroupProtocol].
const (
	// GroupProtocolClassic lets one member assign the partitions, with
	// [Config.Assignors].
	GroupProtocolClassic GroupProtocol = "classic"
	// GroupProtocolConsumer is the protocol of KIP-848, in which the broker assigns.
	// It needs Kafka 4.0 or later. See docs/consume/use-kip-848.md.
	//
	// It differs from the classic protocol in these ways too:
	//
	//   - New refuses a Sarama.Version that you set below 4.0.
	//   - After Drain or SetCapacity(0), the member subscribes to nothing,
	//     which works with any assignor.
	//   - No member leads, so [RebalanceEnded] and traces have no Decision. One
	//     epoch can have several assignments, as partitions arrive one owner at
	//     a time.
	//   - A static member inherits its predecessor's rack and server assignor
	//     unless it names its own, because a heartbeat cannot clear them. To
	//     remove one, restart the member once with [LeaveAlways].
	//   - The hand-over, the handler and OnRevoke share RebalanceTimeout. Its
	//     last tenth, at most 2 s, is kept for the heartbeat that releases the
	//     partitions. If that heartbeat is late, the member loses all its
	//     partitions.
	//   - If the broker assigns a topic that the member does not read, the
	//     member reports [GroupTrouble] and is not ready.
	//   - The broker cannot take a revocation back. If a move is called off,
	//     the old owner gets OnRevoke and then OnAssign.
	GroupProtocolConsumer GroupProtocol = "consumer"
)

// A Conversion says whether the broker may convert a running classic group to
// [GroupProtocolConsumer]. The broker tries to convert the group when a member
// joins with that protocol.
type Conversion string

// Values of [Config.Conversion].
const (
	// ConversionAuto lets the broker convert the group, unless the group would
	// lose a feature. A member blocks conversion if the group's assignor is not
	// the cooperative "sticky", or has constraints. It also does if it sets
	// [Config.Nudge], [Config.Revision], or a [Config.Start] other than the
	// earliest record. A static member also blocks conversion if it has
	// Assignors, Labels or a Capacity, or is draining. To migrate such a group,
	// first deploy ConversionAllow on all its classic members.
	ConversionAuto Conversion = "auto"
	// ConversionAllow lets the broker convert the group, but has drawbacks. The
	// member does not use [Nudge]. If the member is static and has Assignors,
	// Labels or a Capacity, each restart causes a rebalance. The broker still
	// refuses to convert the group during a hand-over, and while an assignor sends
	// data to members, as the eager "sticky" assignor does. With a Start other than
	// the earliest record, it also refuses for one generation if the leader had to
	// tell a member whether a partition without an offset is new.
	ConversionAllow Conversion = "allow"
	// ConversionRefuse keeps the group classic while this member is in it. A
	// member that uses the consumer protocol fails to join. If that member is a
	// [Consumer], its error is [ErrConversionRefused]. The group's leader must
	// be a Consumer, or use package saramawrap or franzbalancer. The
	// leader must also run an assignkit version that supports Conversion. The
	// leader's own setting does not matter. ConversionRefuse does not undo a
	// conversion.
	ConversionRefuse Conversion = "refuse"
)

// conversions maps each setting to the value that a member sends to its leader.
var conversions = map[Conversion]protocol.Conversion{
	ConversionAuto:   protocol.ConversionIfPlain,
	ConversionAllow:  protocol.ConversionAllowed,
	ConversionRefuse: protocol.ConversionRefused,
}

// statedConversion returns the value that the member sends to its leader, or 0
// to send none.
func (c *Config) statedConversion() protocol.Conversion {
	// With no value, a static member's assignment keeps its checksum. That
	// blocks a conversion, which would replace the application's assignors.
	if c.Conversion == ConversionAuto && c.ownAssignors {
		return 0
	}
	return conversions[c.Conversion]
}

var (
	// ErrBrokerAssigns is returned for a setting or a call that cannot work with
	// [GroupProtocolConsumer].
	ErrBrokerAssigns = errors.New("with the consumer group protocol the broker assigns the partitions, " +
		"and members can send it no data")
	// ErrProtocolUnsupported ends Run when the brokers do not support
	// [GroupProtocolConsumer].
	ErrProtocolUnsupported = errors.New("consumer: the brokers do not offer the consumer group protocol; it needs " +
		"Kafka 4.0 or later, with group.version 1 and \"consumer\" in group.coordinator.rebalance.protocols")
	// ErrConversionRefused ends Run when an existing group cannot be converted to
	// [GroupProtocolConsumer]. Run's error has the broker's reason, and the fix.
	ErrConversionRefused = errors.New("consumer: the group cannot be converted to the consumer group protocol")
)

func (c *Config) brokerAssigns() bool { return c.GroupProtocol == GroupProtocolConsumer }

// isEager reports whether a member gives up all partitions in each rebalance.
func isEager(assignors []strategy.Assignor) bool {
	return slices.ContainsFunc(assignors, func(a strategy.Assignor) bool {
		return strategy.ProtocolOf(a) != strategy.ProtocolCooperative
	})
}

// checkConversion validates Conversion. Call it before Assignors gets its
// default.
func (c *Config) checkConversion() error {
	c.Conversion = cmp.Or(c.Conversion, ConversionAuto)

	// The default assignor does not count as the application's own even if it
	// is listed, because assignctl sets it explicitly.
	c.ownAssignors = slices.ContainsFunc(c.Assignors, func(a strategy.Assignor) bool {
		s, ok := strategy.As[sticky.Assignor](a)
		return !ok || s != sticky.Assignor{} || a.Name() != protocol.CooperativeStickyName
	})

	switch _, ok := conversions[c.Conversion]; {
	case !ok:
		return fmt.Errorf("consumer: invalid Conversion %q; use \"auto\", \"allow\" or \"refuse\"", c.Conversion)
	case c.Conversion == ConversionRefuse && c.brokerAssigns():
		return errors.New("consumer: Conversion \"refuse\" needs GroupProtocol \"classic\"")
	}
	return nil
}

// checkProtocol refuses the settings that the group protocol would ignore. It
// runs before defaults are filled in.
func (c *Config) checkProtocol() error {
	switch c.GroupProtocol {
	case "", GroupProtocolClassic:
		if c.ServerAssignor != "" {
			return errors.New("consumer: ServerAssignor needs GroupProtocol \"consumer\"")
		}
		return nil
	case GroupProtocolConsumer:
	default:
		return fmt.Errorf("consumer: invalid GroupProtocol %q; use \"classic\" or \"consumer\"", c.GroupProtocol)
	}

	// These settings need a leader among the members, which KIP-848 does not
	// have.
	var errs []error
	for _, field := range []struct {
		set  bool
		name string
	}{
		{c.Assignors != nil, "Assignors"},
		{c.AssignTimeout != 0, "AssignTimeout"},
		{len(c.Labels) > 0, "Labels"},
		{c.Capacity > 1, "Capacity"},
		{!reflect.ValueOf(c.Signals).IsZero(), "Signals"},
		{c.Nudge != Nudge{}, "Nudge"},
		{c.HandOver.Grace != 0, "HandOver.Grace"},
	} {
		if field.set {
			errs = append(errs, fmt.Errorf("%w; unset it, or use the classic protocol", brokerAssignsError(field.name)))
		}
	}

	if c.Sarama != nil && !c.Sarama.Version.IsAtLeast(sarama.V4_0_0_0) {
		errs = append(errs, fmt.Errorf("consumer: Config.Sarama.Version is %v; the consumer group protocol needs 4.0.0",
			c.Sarama.Version))
	}
	if !c.HandOver.Off && c.HandOver.After > c.maxHold() {
		errs = append(errs, fmt.Errorf("consumer: HandOver.After is %v, but RebalanceTimeout and RevokeTimeout "+
			"leave only %v for it; raise RebalanceTimeout, or lower After", c.HandOver.After, c.maxHold()))
	}
	return errors.Join(errs...)
}

func brokerAssignsError(what string) error {
	return fmt.Errorf("consumer: %s cannot be used: %w", what, ErrBrokerAssigns)
}

// maxHold is how long a member may keep processing a partition that the broker
// has revoked. The rest of the rebalance timeout is reserved for the handler
// and OnRevoke to finish.
func (c *Config) maxHold() time.Duration {
	rebalance := cmp.Or(c.RebalanceTimeout, defaultRebalanceTimeout)
	revoke := cmp.Or(c.RevokeTimeout, rebalance/2)
	return max((rebalance-revoke)*2/3, time.Millisecond)
}
