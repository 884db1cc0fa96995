package saramagroup

import (
	"errors"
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
