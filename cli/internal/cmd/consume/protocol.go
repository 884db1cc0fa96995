package consume

import (
	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/consumer"
)

// checkProtocol refuses the flags that the group protocol would ignore, and drops
// the default strategy if the broker assigns.
func (o *options) checkProtocol(changed func(string) bool) error {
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
