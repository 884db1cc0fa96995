package consume

import (
	"strings"

	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/consumer"
)

// defaultStrategy is the same as the default of consumer.Config.Assignors.
const defaultStrategy = "sticky?cooperative"

// flagNames replaces field names in errors of consumer.New with flag names.
var flagNames = strings.NewReplacer(
	"consumer: HandOver.After", "--hand-over-after",
	"RebalanceTimeout and RevokeTimeout leave", "the rebalance timeout leaves",
	"; raise RebalanceTimeout, or lower After", "",
	"consumer: Config.Sarama.Version", "--kafka-version",
	"consumer: Labels cannot", "$ASSIGNKIT_LABELS cannot",
	"consumer: Capacity cannot", "$ASSIGNKIT_CAPACITY cannot",
)

// checkProtocol rejects flags that the selected group protocol would ignore.
// Under KIP-848 it also drops the default strategy, because the broker computes
// the assignment.
func (o *options) checkProtocol(changed func(string) bool) error {
	if err := o.checkConversion(); err != nil {
		return err
	}
	switch consumer.GroupProtocol(o.protocol) {
	case consumer.GroupProtocolClassic:
		if changed("server-assignor") {
			return cmdutil.Usage("--server-assignor requires --group-protocol consumer")
		}
	case consumer.GroupProtocolConsumer:
		for _, flag := range []string{"strategy", "label", "capacity", "explain"} {
			if changed(flag) {
				return cmdutil.Usage("--%s cannot be used: %w", flag, consumer.ErrBrokerAssigns)
			}
		}
		o.strategies = nil
	default:
		return cmdutil.Usage("--group-protocol %s: must be classic or consumer", o.protocol)
	}
	return nil
}

func (o *options) checkConversion() error {
	switch consumer.Conversion(o.conversion) {
	case consumer.ConversionAuto, consumer.ConversionAllow:
	case consumer.ConversionRefuse:
		if consumer.GroupProtocol(o.protocol) == consumer.GroupProtocolConsumer {
			return cmdutil.Usage("--conversion refuse requires --group-protocol classic")
		}
	default:
		return cmdutil.Usage("--conversion %s: must be auto, allow or refuse", o.conversion)
	}
	return nil
}
