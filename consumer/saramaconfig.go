package consumer

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/internal/kafka/conn"
)

// clientID is the default client id, which brokers use in logs and quotas.
const clientID = "assignkit"

// A SaramaError lists unsupported fields of [Config.Sarama] that were changed
// from Sarama's defaults.
//
// These fields are honoured:
//
//   - ClientID, RackID, Version, MetricRegistry, and Net except MaxOpenRequests.
//   - In Metadata: RefreshFrequency (if below 10 s), Timeout, Retry.Backoff and
//     Retry.BackoffFunc.
//   - In Consumer: Fetch.Min, Fetch.Default, Fetch.MaxBytes, MaxWaitTime,
//     Retry.Backoff and Interceptors.
//   - In Consumer, unless the corresponding field of [Config] is set:
//     Group.InstanceId, Group.Session.Timeout, Group.Heartbeat.Interval,
//     Group.Rebalance.Timeout, Group.ResetInvalidOffsets, Offsets.AutoCommit
//     and Offsets.Initial.
//
// A field that equals Sarama's default counts as unset. So reading starts at the
// earliest record unless [Config.Start] says otherwise, and the version is the
// newest that the brokers support. Only committed records are read, unless
// [Config.ReadUncommitted] is set; Consumer.IsolationLevel must not contradict
// that. Producer, Admin and the rest of Metadata are ignored, so that one
// configuration can serve a whole program. Topics are never created, and
// metadata requests are retried until they succeed.
type SaramaError struct{ Fields []SaramaField }

// A SaramaField is an unsupported field that a [SaramaError] reports.
type SaramaField struct {
	Name    string // the field's path, such as "Consumer.Return.Errors"
	Instead string // advice on what to use instead of the field
}

func (e *SaramaError) Error() string {
	parts := make([]string, len(e.Fields))
	for i, f := range e.Fields {
		parts[i] = fmt.Sprintf("%s (%s)", f.Name, f.Instead)
	}
	return "consumer: Config.Sarama has unsupported settings: " + strings.Join(parts, "; ")
}

// fromSarama fills unset fields of Config from Sarama's configuration, and
// rejects unsupported settings.
func (c *Config) fromSarama() error {
	if c.Sarama == nil {
		return nil
	}
	if !c.dropIn.lenientConfig && c.Sarama.Net.MaxOpenRequests == 0 && c.Sarama.MetricRegistry == nil {
		return errors.New("consumer: Config.Sarama lacks Sarama's defaults; start from sarama.NewConfig()")
	}

	// Work on a copy, because checkVersion may change it.
	own := *c.Sarama
	c.Sarama = &own
	conf := c.Sarama
	group := &conf.Consumer.Group

	// A duration that equals Sarama's default counts as unset.
	defaults := conn.SaramaDefaults()
	inherit := func(to *time.Duration, value, preset time.Duration) {
		if *to == 0 && value != preset {
			*to = value
		}
	}
	inherit(&c.SessionTimeout, group.Session.Timeout, defaults.Consumer.Group.Session.Timeout)
	inherit(&c.HeartbeatInterval, group.Heartbeat.Interval, defaults.Consumer.Group.Heartbeat.Interval)
	inherit(&c.RebalanceTimeout, group.Rebalance.Timeout, defaults.Consumer.Group.Rebalance.Timeout)
	inherit(&c.CommitInterval, conf.Consumer.Offsets.AutoCommit.Interval, defaults.Consumer.Offsets.AutoCommit.Interval)

	c.InstanceID = cmp.Or(c.InstanceID, group.InstanceId)
	if !conf.Consumer.Offsets.AutoCommit.Enable {
		c.Commits = CommitManual
	}
	if !group.ResetInvalidOffsets && c.OutOfRange == OutOfRangeAuto {
		c.OutOfRange = OutOfRangeFail
	}
	if conf.Consumer.Offsets.Initial == sarama.OffsetOldest && c.Start.From == callbacks.FromCommitted {
		c.Start.From = callbacks.FromEarliest
	}

	if c.dropIn.lenientConfig {
		rest := *conf
		rest.ApiVersionsRequest = true
		rest.ChannelBufferSize = defaults.ChannelBufferSize
		return errors.Join(checkUnsupported(&rest, defaults), c.checkDropIn(), validSarama(conf))
	}

	var contradiction error
	if c.ReadUncommitted && conf.Consumer.IsolationLevel == sarama.ReadCommitted {
		contradiction = errors.New("consumer: ReadUncommitted is set, " +
			"but Sarama's Consumer.IsolationLevel is ReadCommitted; set only one")
	}
	unsupported := checkUnsupported(conf, defaults)
	versionErr := checkVersion(conf, defaults) // may set the Version that validSarama checks
	return errors.Join(contradiction, unsupported, versionErr, validSarama(conf))
}

// checkDropIn rejects the features that saramagroup's Sarama configuration
// rules out.
func (c *Config) checkDropIn() error {
	conf := c.Sarama
	switch {
	case !conf.Version.IsAtLeast(sarama.V0_10_2_0):
		return sarama.ConfigurationError("consumer groups require Version to be >= V0_10_2_0")
	case c.ReadUncommitted:
		return errors.New("consumer: ReadUncommitted does not apply to package saramagroup; " +
			"set Sarama's Consumer.IsolationLevel")
	case c.brokerAssigns() && !conf.ApiVersionsRequest:
		return errors.New("consumer: the consumer group protocol needs ApiVersionsRequest and SASLHandshakeV1")
	case c.InstanceID != "" && !conf.Version.IsAtLeast(sarama.V2_3_0_0):
		return fmt.Errorf("consumer: Sarama's Version is %v; InstanceID needs 2.3.0", conf.Version)
	case c.Sentinel != nil && !conf.Version.IsAtLeast(sarama.V0_11_0_0):
		return fmt.Errorf("consumer: Sarama's Version is %v; Sentinel needs 0.11.0", conf.Version)
	case c.Sentinel != nil && conf.Net.SASL.Enable && conf.Net.SASL.Version == sarama.SASLHandshakeV0:
		return errors.New("consumer: Sentinel needs Sarama's Net.SASL.Version to be SASLHandshakeV1")
	}
	return nil
}

// checkUnsupported returns an error that lists the unsupported settings.
func checkUnsupported(conf, defaults *sarama.Config) error {
	own, usual := &conf.Consumer, &defaults.Consumer

	// Each sarama.NewConfig creates its own strategies, so == would not do.
	sameStrategy := func(a, b sarama.BalanceStrategy) bool {
		return a != nil && reflect.TypeOf(a) == reflect.TypeOf(b) && a.Name() == b.Name()
	}
	defaultStrategies := slices.EqualFunc(
		own.Group.Rebalance.GroupStrategies, usual.Group.Rebalance.GroupStrategies, sameStrategy)

	var unsupported SaramaError
	for _, field := range []struct {
		set           bool
		name, instead string
	}{
		{own.Group.Rebalance.Strategy != nil, "Consumer.Group.Rebalance.Strategy", "set Config.Assignors"},
		{!defaultStrategies, "Consumer.Group.Rebalance.GroupStrategies", "set Config.Assignors"},
		{own.Group.Rebalance.Retry != usual.Group.Rebalance.Retry, "Consumer.Group.Rebalance.Retry",
			"joining is tried until it succeeds"},
		{len(own.Group.Member.UserData) > 0, "Consumer.Group.Member.UserData",
			"what is sent is the assignor's; see strategy.UserDataProvider, or set Config.Labels"},
		{own.Retry.BackoffFunc != nil, "Consumer.Retry.BackoffFunc", "set Consumer.Retry.Backoff"},
		{own.Retry.Max != usual.Retry.Max, "Consumer.Retry.Max", "reading is tried until it succeeds"},
		{own.Fetch.Max != 0, "Consumer.Fetch.Max", "larger records are read anyway; set Config.PartitionBuffer"},
		{own.MaxProcessingTime != usual.MaxProcessingTime, "Consumer.MaxProcessingTime",
			"a slow handler stops nobody else; set Config.StuckAfter"},
		{own.Return.Errors, "Consumer.Return.Errors", "there is no channel of errors; set Config.Observer"},
		{own.Offsets.CommitInterval != 0, "Consumer.Offsets.CommitInterval", "set Config.CommitInterval"},
		{own.Offsets.Retention != 0, "Consumer.Offsets.Retention",
			"brokers decide since Kafka 2.1: offsets.retention.minutes"},
		{own.Offsets.Retry.Max != usual.Offsets.Retry.Max, "Consumer.Offsets.Retry.Max",
			"commits are retried until they get a response"},
		{conf.ChannelBufferSize != defaults.ChannelBufferSize, "ChannelBufferSize",
			"set Config.PartitionBuffer, in bytes"},
		{!conf.ApiVersionsRequest, "ApiVersionsRequest", "versions are always agreed on with the brokers"},
	} {
		if field.set {
			unsupported.Fields = append(unsupported.Fields, SaramaField{Name: field.name, Instead: field.instead})
		}
	}

	if len(unsupported.Fields) > 0 {
		return &unsupported
	}
	return nil
}

// checkVersion sets conf.Version to the newest Kafka version if it is unset. It
// rejects a version that is too old for this consumer.
func checkVersion(conf, defaults *sarama.Config) error {
	if conf.Version == defaults.Version {
		conf.Version = sarama.MaxVersion
		return nil
	}
	if !conf.Version.IsAtLeast(sarama.V2_4_0_0) {
		return fmt.Errorf("consumer: Config.Sarama.Version is %v; the minimum is 2.4.0%s",
			conf.Version, conn.VersionHint(conf.Version))
	}
	return nil
}

func validSarama(s *sarama.Config) error {
	if err := s.Validate(); err != nil {
		return fmt.Errorf("consumer: Config.Sarama: %w", err)
	}
	return nil
}

// saramaConfig returns the configuration for clients and connections. The
// caller may change it.
func (c *Config) saramaConfig() *sarama.Config {
	conf := sarama.NewConfig()
	if c.Sarama != nil {
		own := *c.Sarama
		conf = &own
	} else {
		conf.ClientID = clientID
		conf.Version = sarama.MaxVersion
	}

	if c.Rack != "" {
		conf.RackID = c.Rack
	}

	// Sarama's default level is the zero value, so it is no sign that the
	// application wants aborted records.
	if !c.ReadUncommitted && !c.dropIn.saramaIsolation {
		conf.Consumer.IsolationLevel = sarama.ReadCommitted
	}

	conf.Metadata.Full = false // do not fetch metadata for all topics, as the cluster may have many
	conf.Metadata.AllowAutoTopicCreation = false
	conf.Net.MaxOpenRequests = 1
	return conf
}
