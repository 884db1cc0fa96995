package saramagroup

import (
	"cmp"
	"errors"
	"log/slog"
	"reflect"
	"slices"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/saramahost/balance"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// Options add assignkit's features to a group. The zero value adds none.
type Options struct {
	// HandOver makes the group use the cooperative rebalance protocol.
	// Partitions then move with only a short pause, even when a member calls
	// Close. The configured strategy still computes the assignment, and its
	// protocol name gets the prefix "cooperative-". Sarama's sticky strategies
	// are replaced by assignkit's "cooperative-sticky".
	//
	// The handler sees no difference. Unless all configured strategies are
	// cooperative, each change of the member's partitions ends the session, and
	// Consume returns. Processing therefore still pauses if your loop sleeps
	// between calls of Consume, or if you stop the member by cancelling its
	// context; see HandOverOnCancel.
	HandOver bool
	// Assignors replace the configured strategies, and imply HandOver. They need
	// not be wrapped in [strategy.Cooperative].
	Assignors []strategy.Assignor
	// Bridge makes the member offer the configured Sarama strategies too, so
	// that it can join a group that still uses them. Set Bridge together with
	// HandOver or Assignors for one deploy. Until the next deploy removes
	// Bridge, partitions move as they did before.
	Bridge bool
	// HandOverOnCancel makes cancelling Consume's context behave like Close:
	// the session continues until other members have taken over the partitions.
	// The handler must keep reading until its session ends. This option needs
	// HandOver or Assignors.
	HandOverOnCancel bool
	// Revision is [consumer.Config.Revision], with which a rolling deploy moves
	// each partition once. It needs HandOver with Sarama's sticky strategy, or
	// sticky Assignors.
	Revision string

	// GroupProtocol may be [consumer.GroupProtocolConsumer], in which the
	// broker assigns partitions. That protocol implies HandOver, and cannot be
	// combined with Assignors or Bridge.
	GroupProtocol consumer.GroupProtocol

	// Callbacks are called when the member gains or gives up partitions, not
	// for each session. OnAssign runs before the handler's Setup, and OnRevoke
	// runs after its Cleanup.
	Callbacks callbacks.Callbacks
	Observer  consumer.Observer // receives the consumer's events; may be nil
	Logger    *slog.Logger      // defaults to slog.Default()
	// Configure may change other settings, such as Labels, Capacity or Nudge. It is
	// called once, and again if Consume finds the sarama.Config changed. Brokers,
	// Topics, Failure, Workers and Batch cannot be changed.
	Configure func(*consumer.Config)
}

func (o *Options) handsOver() bool { return o.HandOver || len(o.Assignors) > 0 || o.brokerAssigns() }

func (o *Options) brokerAssigns() bool { return o.GroupProtocol == consumer.GroupProtocolConsumer }

func (o *Options) check() error {
	switch {
	case slices.Contains(o.Assignors, nil):
		return errors.New("saramagroup: Assignors has a nil entry")
	case o.brokerAssigns() && (o.Bridge || len(o.Assignors) > 0):
		return errors.New("saramagroup: Assignors and Bridge need the classic group protocol")
	case (o.Bridge || o.HandOverOnCancel) && !o.handsOver():
		return errors.New("saramagroup: Bridge and HandOverOnCancel need HandOver or Assignors")
	}
	return nil
}

// assignors returns the assignors that the member offers in JoinGroup, in order
// of preference.
func (o *Options) assignors(config *sarama.Config) (list []strategy.Assignor) {
	add := func(a strategy.Assignor) {
		if !slices.ContainsFunc(list, func(b strategy.Assignor) bool { return a.Name() == b.Name() }) {
			list = append(list, a)
		}
	}
	userData := config.Consumer.Group.Member.UserData
	switch {
	case o.brokerAssigns():
		return nil
	case len(o.Assignors) > 0:
		for _, a := range o.Assignors {
			add(strategy.Cooperative(a))
		}
	case o.HandOver:
		for _, s := range balance.Configured(config) {
			if isSaramasSticky(s) {
				add(strategy.Cooperative(sticky.Assignor{}))
			} else { // even a cooperative strategy needs a new name, because the user data format changes
				add(strategy.Cooperative(&assignor{strategy: s, static: userData}))
			}
		}
	}
	if o.Bridge || !o.handsOver() {
		for _, s := range balance.Configured(config) {
			add(Assignor(s, userData))
		}
	}
	return list
}

func isSaramasSticky(s sarama.BalanceStrategy) bool {
	t := reflect.TypeOf(s)
	return t == reflect.TypeOf(sarama.NewBalanceStrategySticky()) ||
		t == reflect.TypeOf(sarama.NewBalanceStrategyCooperativeSticky())
}

// consumerConfig returns the member's configuration, without Brokers and Topics.
func (o *Options) consumerConfig(groupID string, config *sarama.Config) (consumer.Config, error) {
	if err := errors.Join(o.check(), checkStrategies(balance.Configured(config))); err != nil {
		return consumer.Config{}, err
	}

	cfg := consumer.Config{
		Group: groupID, GroupProtocol: o.GroupProtocol, Assignors: o.assignors(config),
		HandOver:  consumer.HandOver{Off: !o.handsOver()},
		Callbacks: o.Callbacks, Observer: o.Observer, Logger: o.Logger, Revision: o.Revision,
	}
	ignored := translate(&cfg, config)
	if o.brokerAssigns() {
		// Under KIP-848 the broker sets the session timeout, and runs the
		// assignor.
		cfg.SessionTimeout = 0
		cfg.AssignTimeout = 0
		cfg.Sarama.Version = sarama.MaxVersion
	}

	if o.Configure != nil {
		o.Configure(&cfg)
	}
	fixed := consumer.Config{
		Brokers: cfg.Brokers, Topics: cfg.Topics, Failure: cfg.Failure, Workers: cfg.Workers, Batch: cfg.Batch,
		ReuseMessages: cfg.ReuseMessages,
	}
	if !reflect.ValueOf(fixed).IsZero() {
		return cfg, errors.New(
			"saramagroup: Configure must not set Brokers, Topics, Failure, Workers, Batch or ReuseMessages")
	}

	cfg.Logger = cmp.Or(cfg.Logger, slog.Default())
	if len(ignored) > 0 {
		cfg.Logger.Warn("some settings of the sarama.Config have no effect", "group", groupID, "settings", ignored)
	}
	if o.Bridge {
		cfg.Logger.Warn("Bridge turns hand-over off", "group", groupID,
			"fix", "remove Options.Bridge once every member has HandOver or Assignors")
	}

	// Validate now, so that a mistake is reported before a member starts.
	// Placeholders stand in for the brokers and topics.
	probe := cfg
	probe.Brokers = []string{"localhost:9092"}
	probe.Topics = []string{"topic"}
	_, err := newMember(probe, nil) // this call only validates the configuration, and opens no connection
	return cfg, err
}
