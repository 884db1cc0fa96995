package saramagroup

import (
	"cmp"
	"errors"
	"reflect"
	"slices"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/saramahost/balance"
	"github.com/assignkit/assignkit/internal/kafka/conn"
)

// translate fills target from a Sarama configuration, and returns the names of
// the settings that have no effect. Unlike consumer.Config.Sarama, it does not
// treat Sarama's defaults as unset.
func translate(target *consumer.Config, config *sarama.Config) (ignored []string) {
	own := new(*config) // the application's configuration must not change
	defaults := conn.SaramaDefaults()
	group := &own.Consumer.Group
	offsets := &own.Consumer.Offsets
	target.Sarama = own
	target.SessionTimeout = group.Session.Timeout

	// Sarama lacks the consumer protocol, whose versions must be negotiated.
	// SASL version 0 forbids that, and is then refused.
	oldSASL := own.Net.SASL.Enable && own.Net.SASL.Version == sarama.SASLHandshakeV0
	if target.GroupProtocol == consumer.GroupProtocolConsumer && !oldSASL {
		own.ApiVersionsRequest = true
	}

	// Sarama accepts shorter durations than the consumer does.
	group.Rebalance.Timeout = max(group.Rebalance.Timeout, 2*time.Millisecond)
	offsets.AutoCommit.Interval = max(offsets.AutoCommit.Interval, time.Millisecond)
	own.Metadata.Retry.BackoffFunc = withinRetries(own.Metadata.Retry.BackoffFunc)

	target.AssignTimeout = group.Rebalance.Timeout / 2 // Sarama sets no limit, and its sticky strategy is slow
	// A handler gets as much time to finish during Close as during a rebalance.
	target.CloseTimeout = max(3*group.Rebalance.Timeout/2, 30*time.Second)
	target.StalledAfter = max(3*own.Consumer.MaxWaitTime, defaults.Net.ReadTimeout)

	if offsets.Initial == sarama.OffsetNewest {
		target.Start.From = callbacks.FromLatest
	}

	// These settings are applied elsewhere, or tune parts of Sarama that this
	// consumer does not have.
	group.Rebalance.Strategy = nil
	group.Rebalance.GroupStrategies = defaults.Consumer.Group.Rebalance.GroupStrategies
	group.Member.UserData = nil
	own.Consumer.Return.Errors = false
	group.Rebalance.Retry = defaults.Consumer.Group.Rebalance.Retry
	offsets.Retry = defaults.Consumer.Offsets.Retry
	own.Consumer.MaxProcessingTime = defaults.Consumer.MaxProcessingTime

	for name, changed := range map[string]bool{
		"Consumer.Fetch.Max":              reset(&own.Consumer.Fetch.Max, 0),
		"Consumer.Offsets.CommitInterval": reset(&offsets.CommitInterval, 0),
		"Consumer.Offsets.Retention":      reset(&offsets.Retention, 0),
		"Consumer.Retry.BackoffFunc":      own.Consumer.Retry.BackoffFunc != nil,
		"Consumer.Retry.Max":              reset(&own.Consumer.Retry.Max, defaults.Consumer.Retry.Max),
	} {
		if changed {
			ignored = append(ignored, name)
		}
	}
	own.Consumer.Retry.BackoffFunc = nil
	slices.Sort(ignored)
	return ignored
}

// withinRetries calls a backoff function only as Sarama would, which stops after
// the last retry. The function may look its result up in a table.
func withinRetries(backoff func(retries, most int) time.Duration) func(retries, most int) time.Duration {
	if backoff == nil {
		return nil
	}
	return func(retries, most int) time.Duration {
		if most == 0 {
			return 0
		}
		return backoff(min(retries, most-1), most)
	}
}

// reset sets a field to its default, and reports whether that has changed it.
func reset[T comparable](field *T, zero T) bool {
	changed := *field != zero
	*field = zero
	return changed
}

func checkStrategies(list []sarama.BalanceStrategy) error {
	switch {
	case len(list) == 0 || slices.Contains(list, nil):
		return errors.New("saramagroup: Consumer.Group.Rebalance.GroupStrategies is empty or has a nil entry")
	case !balance.AllSupport(list, sarama.RebalanceProtocolEager) &&
		!balance.AllSupport(list, sarama.RebalanceProtocolCooperative):
		return sarama.ConfigurationError("the balance strategies have no rebalance protocol in common")
	}
	return nil
}

// settings hold what a group derives from its sarama.Config.
type settings struct {
	sarama     *sarama.Config  // a copy of the application's
	consumer   consumer.Config // without Brokers and Topics
	restart    bool            // end the session whenever the member's partitions change
	instanceID string
	registry   *conn.Registry // keeps the metrics registered from one member to the next
}

// newSettings takes the application's configuration and the client's, in which
// Sarama may have changed the version.
func (o *Options) newSettings(groupID string, given, ofClient *sarama.Config) (*settings, error) {
	s := &settings{
		sarama: new(*given), registry: &conn.Registry{Registry: given.MetricRegistry},
		restart: !balance.AllSupport(balance.Configured(given), sarama.RebalanceProtocolCooperative),
	}
	c := &s.sarama.Consumer
	c.Interceptors = slices.Clone(c.Interceptors)
	c.Group.Rebalance.GroupStrategies = slices.Clone(c.Group.Rebalance.GroupStrategies)
	used := *ofClient
	used.Net.Proxy = given.Net.Proxy // not the dialer of newClient
	used.MetricRegistry = s.registry
	var err error
	s.consumer, err = o.consumerConfig(groupID, &used)
	s.instanceID = cmp.Or(s.consumer.InstanceID, c.Group.InstanceId)
	return s, err
}

// reload applies changes of the application's configuration. Sarama reads most
// fields only when it needs them, so programs set some after the constructor.
// The next member has the new settings.
func (g *group) reload() error {
	if !hasChanged(g.settings.sarama, g.given) {
		return nil
	}
	client := g.client.Client
	if !g.sharesClient() {
		var err error
		client, err = newClient(g.seeds, g.given)
		if err != nil {
			return err
		}
	}
	s, err := g.opts.newSettings(g.id, g.given, client.Config())
	if err != nil {
		if !g.sharesClient() {
			_ = client.Close() // a Close error would hide the original error
		}
		return err
	}
	_ = g.leave()         // the member has logged any error
	_ = g.releaseClient() // the client is replaced
	g.client = newLookups(client)
	g.settings = s
	return nil
}

// hasChanged compares the fields that a member uses.
func hasChanged(was, is *sarama.Config) bool {
	type used struct {
		Consumer, Net, Metadata, Other any
	}
	of := func(c *sarama.Config) reflect.Value {
		consumer := c.Consumer
		consumer.Return.Errors = false // needs no new member
		other := []any{c.ChannelBufferSize, c.ClientID, c.RackID, c.Version, c.ApiVersionsRequest, c.MetricRegistry}
		return reflect.ValueOf(used{consumer, c.Net, c.Metadata, other})
	}
	return !identical(of(was), of(is))
}

// identical is like reflect.DeepEqual, but compares pointers, maps and functions
// by address. What they refer to may be in use.
func identical(a, b reflect.Value) bool {
	if !a.IsValid() || !b.IsValid() || a.Type() != b.Type() {
		return !a.IsValid() && !b.IsValid()
	}
	switch a.Kind() { //nolint:exhaustive // all other kinds are comparable
	case reflect.Func, reflect.Map:
		return a.Pointer() == b.Pointer()
	case reflect.Interface:
		return identical(a.Elem(), b.Elem())
	case reflect.Struct:
		return allIdentical(a.NumField(), a.Field, b.Field)
	case reflect.Slice, reflect.Array:
		return a.Len() == b.Len() && allIdentical(a.Len(), a.Index, b.Index)
	}
	return a.Equal(b)
}

func allIdentical(n int, a, b func(int) reflect.Value) bool {
	for i := range n {
		if !identical(a(i), b(i)) {
			return false
		}
	}
	return true
}
