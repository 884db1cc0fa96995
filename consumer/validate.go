package consumer

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/losscheck"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/consumer/internal/process"
	"github.com/assignkit/assignkit/internal/group/handover"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/host/describe"
	"github.com/assignkit/assignkit/internal/suggest"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

const (
	defaultSessionTimeout   = 45 * time.Second
	defaultRebalanceTimeout = time.Minute
)

// validate sets defaults and reports every invalid field.
func (c *Config) validate() error {
	var errs []error
	if c.Group == "" {
		errs = append(errs, errors.New("consumer: no group name; set Config.Group"))
	}
	if c.dropIn.anyBrokerAddress {
		c.Brokers = slices.DeleteFunc(slices.Clone(c.Brokers), func(addr string) bool { return addr == "" })
	} else {
		c.Brokers = trimBrokers(c.Brokers)
		errs = append(errs, checkBrokers("Config", c.Brokers)...)
	}
	subscription, err := c.Pattern.subscription(c.Topics)
	errs = append(errs, err)

	// checkConversion must see Assignors before checkAssignors sets the
	// default.
	errs = append(errs, c.checkConversion())
	if !c.brokerAssigns() {
		errs = append(errs, c.checkAssignors())
	}
	errs = append(errs, c.checkChoices(), c.checkWorkers())

	// Sarama's settings fill unset fields, and checkProtocol rejects fields
	// that are set. So both come before the defaults below.
	if err := c.fromSarama(); err != nil {
		errs = append(errs, err)
	}
	errs = append(errs, c.checkProtocol())
	if err := losscheck.Check(c.Callbacks); err != nil && c.Commits == CommitManual {
		errs = append(errs, fmt.Errorf("consumer: %w", err))
	}

	// Other durations' defaults depend on RebalanceTimeout, and on whether an
	// assignor uses load signals.
	c.RebalanceTimeout = cmp.Or(c.RebalanceTimeout, defaultRebalanceTimeout)
	errs = append(errs, c.checkSignals())
	errs = append(errs, c.validateSignals())
	c.HeartbeatInterval = cmp.Or(c.HeartbeatInterval, c.defaultHeartbeat())
	errs = append(errs, c.checkDurations(true)...)

	errs = append(errs, c.checkBuffers())
	c.chooseBuffer(process.MemoryLimit())

	if c.Callbacks == nil {
		c.Callbacks = callbacks.Funcs{}
	}
	c.Logger = cmp.Or(c.Logger, slog.Default())

	errs = append(errs, c.Nudge.validate())
	if c.Sentinel != nil {
		errs = append(errs, c.Sentinel.Check(c.saramaConfig()))
	}

	c.Topics = subscription.Names
	return errors.Join(errs...)
}

// defaultHeartbeat returns the default of HeartbeatInterval. Call it after
// checkSignals.
func (c *Config) defaultHeartbeat() time.Duration {
	thirdOfSession := max(cmp.Or(c.SessionTimeout, defaultSessionTimeout)/3, time.Millisecond)
	switch {
	case c.brokerAssigns():
		// With KIP-848, this value only caps the interval that the broker sets.
		return thirdOfSession
	case c.usesLoad:
		// More frequent heartbeats let members notice a rebalance sooner.
		return min(time.Second, thirdOfSession)
	}
	return 3 * time.Second
}

// checkAssignors sets the default of Assignors, and validates the list.
func (c *Config) checkAssignors() error {
	if c.Assignors == nil {
		c.Assignors = []strategy.Assignor{strategy.Cooperative(sticky.Assignor{})}
	}

	var errs []error
	seen := map[string]bool{}
	for i, assignor := range c.Assignors {
		switch {
		case assignor == nil:
			errs = append(errs, fmt.Errorf("consumer: Assignors[%d] is nil; check the error of what created it", i))
		case seen[assignor.Name()]:
			errs = append(errs,
				fmt.Errorf("consumer: two assignors have the name %q; remove or rename one", assignor.Name()))
		default:
			seen[assignor.Name()] = true
		}
	}

	// Labels and the capacity travel in the user data. Kafka's sticky format
	// and Sarama's strategies have no room for them there.
	if described := len(c.Labels) > 0 || c.Capacity > 1; described && seen[protocol.StickyName] {
		errs = append(errs, ErrSticky)
	} else if described && slices.ContainsFunc(c.Assignors, describe.IsRaw) {
		errs = append(errs, fmt.Errorf("%w; nor do they with a Sarama strategy under its own name", ErrSticky))
	}

	if len(c.Assignors) == 0 {
		errs = append(errs, errors.New("consumer: Assignors is empty; list one, or leave it nil for the default"))
	}
	return errors.Join(errs...)
}

// checkChoices validates the modes, the member's description and the settings
// for handling records. It sets the default of Start.
func (c *Config) checkChoices() error {
	errs := c.checkModes()
	if c.LeaveOnClose > LeaveNever {
		errs = append(errs, fmt.Errorf("consumer: invalid LeaveOnClose value %d", c.LeaveOnClose))
	}
	errs = append(errs, checkDescription(c.Labels, c.Capacity), checkRevision(c.Revision))

	if c.Start == (callbacks.Start{}) {
		c.Start.From = callbacks.FromEarliest
	}
	if err := c.Start.Check(); err != nil {
		errs = append(errs, fmt.Errorf("consumer: Start: %w", err))
	}

	errs = append(errs, c.Failure.check(), c.Batch.check())
	return errors.Join(errs...)
}

func (c *Config) checkModes() (errs []error) {
	if c.Commits > CommitManual {
		errs = append(errs, fmt.Errorf("consumer: invalid Commits value %d", c.Commits))
	}
	if c.OutOfRange > OutOfRangeFail {
		errs = append(errs, fmt.Errorf("consumer: invalid OutOfRange value %d", c.OutOfRange))
	}
	return errs
}

// checkDurations sets the default of each duration and validates it. The
// argument member is false for a Reader.
func (c *Config) checkDurations(member bool) (errs []error) {
	assign := max(time.Millisecond, min(10*time.Second, c.RebalanceTimeout/3))
	for _, field := range []struct {
		name          string
		value         *time.Duration
		preset, least time.Duration
		applies       bool
	}{
		{"AssignTimeout", &c.AssignTimeout, assign, time.Millisecond, member},
		{"SessionTimeout", &c.SessionTimeout, defaultSessionTimeout, time.Millisecond, member},
		{"RebalanceTimeout", &c.RebalanceTimeout, defaultRebalanceTimeout, time.Millisecond, member},
		{"HeartbeatInterval", &c.HeartbeatInterval, 0, time.Millisecond, member}, // validate sets the default
		{"CommitInterval", &c.CommitInterval, time.Second, time.Millisecond, true},
		{"RevokeTimeout", &c.RevokeTimeout, max(time.Millisecond, c.RebalanceTimeout/2), time.Millisecond, member},
		{"PrepareTimeout", &c.PrepareTimeout, 2 * time.Minute, time.Millisecond, member},
		{"HandOver.After", &c.HandOver.After, handover.After, time.Millisecond, member},
		{"HandOver.Grace", &c.HandOver.Grace, handover.Grace, time.Millisecond, member},
		{"StuckAfter", &c.StuckAfter, 5 * time.Minute, time.Millisecond, true},
		{"StalledAfter", &c.StalledAfter, partition.DefaultStalledAfter, time.Millisecond, true},
		{"CloseTimeout", &c.CloseTimeout, 30 * time.Second, time.Millisecond, true},
		{"TopicInterval", &c.TopicInterval, 10 * time.Second, 10 * time.Millisecond, true},
		{"Failure.Backoff", &c.Failure.Backoff, 100 * time.Millisecond, time.Microsecond, true},
		{"Failure.MaxBackoff", &c.Failure.MaxBackoff, 10 * time.Second, time.Microsecond, true},
	} {
		if !field.applies {
			continue
		}
		*field.value = cmp.Or(*field.value, field.preset)
		if *field.value < field.least {
			errs = append(errs, fmt.Errorf("consumer: %s is %v; the minimum is %v%s",
				field.name, *field.value, field.least, suggest.Unit(*field.value)))
		}
	}

	// A value below its minimum was reported above, and needs no second error.
	if c.SessionTimeout >= time.Millisecond && c.HeartbeatInterval >= c.SessionTimeout {
		errs = append(errs, fmt.Errorf("consumer: HeartbeatInterval %v must be shorter than SessionTimeout %v, "+
			"ideally a third of it or less", c.HeartbeatInterval, c.SessionTimeout))
	}
	if wait := c.saramaConfig().Consumer.MaxWaitTime; c.StalledAfter >= time.Millisecond && c.StalledAfter <= wait {
		errs = append(errs, fmt.Errorf("consumer: StalledAfter is %v; it must be longer than Consumer.MaxWaitTime, %v",
			c.StalledAfter, wait))
	}
	return errs
}

// trimBrokers returns a copy without the spaces that splitting "a:1, b:1" at
// its commas leaves.
func trimBrokers(brokers []string) []string {
	trimmed := make([]string, len(brokers))
	for i, addr := range brokers {
		trimmed[i] = strings.TrimSpace(addr)
	}
	return trimmed
}

func checkBrokers(config string, brokers []string) (errs []error) {
	if len(brokers) == 0 {
		errs = append(errs, fmt.Errorf("consumer: no brokers; set %s.Brokers to their addresses, host:port", config))
	}
	for _, addr := range brokers {
		_, _, err := net.SplitHostPort(addr)
		if err != nil {
			errs = append(errs, fmt.Errorf("consumer: Brokers: invalid address %q; %s", addr, addressFix(addr)))
		}
	}
	return errs
}

// addressFix says how to correct an invalid address.
func addressFix(addr string) string {
	scheme, _, isURL := strings.Cut(addr, "://")
	switch {
	case strings.Contains(addr, ","):
		return "give each address its own element, as strings.Split does"
	case isURL:
		return fmt.Sprintf("leave out %q, and set any TLS or SASL in the field Sarama", scheme+"://")
	}
	return "use host:port, as in localhost:9092"
}
