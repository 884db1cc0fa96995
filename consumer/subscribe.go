package consumer

import (
	"context"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/starts"
	"github.com/assignkit/assignkit/consumer/internal/topics"
	"github.com/assignkit/assignkit/internal/wait"
)

// A Pattern selects topics by name, including those created later. The zero value
// selects none.
//
// Expressions use the RE2 syntax of package regexp and must match the whole
// name, as in Java. So "orders" selects only that topic, and "orders.*" selects
// all topics whose names begin with "orders".
//
// A pattern never selects an internal topic or a topic whose name begins with
// two underscores. List such topics in [Config.Topics] instead. A pattern
// selects only topics that the Kafka user is authorized to describe, and drops
// a topic whose ACL is removed.
//
// If nothing matches, the member logs a warning, stays in the group and is
// ready. Each refresh requests the metadata of all topics in the cluster; see
// [Config.TopicInterval].
type Pattern struct {
	Match   []string // a topic is selected if one of these matches
	Exclude []string // a topic is never selected if one of these matches
}

// subscription validates the pattern and the topic names, and combines them
// into a subscription.
func (p Pattern) subscription(names []string) (*topics.Subscription, error) {
	return topics.NewSubscription(names, p.Match, p.Exclude)
}

// Subscribe replaces the running member's subscription with these topics and
// the pattern. The member stays in its group. Partitions of dropped topics are
// processed until the next rebalance revokes them. Handlers and callbacks may
// call Subscribe.
//
// Subscribe returns before the group has rebalanced. The consumer waits 100 ms
// for further changes before it applies the subscription. It also waits for any
// running rebalance or callback to finish. If there are several calls, the last
// one wins.
//
// An invalid topic name or expression, or an empty subscription, is an error
// and changes nothing. The member waits for topics that do not exist. An
// existing topic is read from [Config.Start]. A topic that is created later is
// read from its earliest record. With FromLatest, Subscribe waits up to 5 s for
// the brokers to say where the new topics end.
func (c *Consumer) Subscribe(topics []string, p Pattern) error {
	subscription, err := p.subscription(topics)
	if err != nil {
		return err
	}

	return c.change(
		func(m *member) error { return m.subscribe(subscription) },
		func(to *changes) { to.subscription = subscription })
}

func (m *member) subscribe(subscription *topics.Subscription) error {
	m.topics.Subscribe(subscription)
	if wait.Closed(m.loop.Done()) {
		return ErrNotRunning
	}

	if m.cfg.Start.From == callbacks.FromLatest || m.cfg.dropIn.refreshOnSubscribe {
		ctx, cancel := context.WithTimeout(m.shutdown.Handlers, starts.RefreshTimeout)
		defer cancel()
		_ = m.topics.RefreshOnce(ctx) // the next refresh tries again, and logs a failure
	}

	m.loop.TopicsChanged(false)
	m.topics.RefreshSoon()
	return nil
}

// RefreshTopics refreshes topic metadata now. It refreshes a few more times in
// the next two seconds, because a broker may learn of a new topic late. A
// change that affects the assignment triggers a rebalance, in which the other
// members refresh too. RefreshTopics returns an error if no broker responds
// before ctx is done.
func (c *Consumer) RefreshTopics(ctx context.Context) error {
	m, err := c.running()
	if err != nil {
		return err
	}

	// End the refresh with the member, even if the caller's context never ends.
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go func() {
		select {
		case <-m.loop.Done():
			cancel(ErrNotRunning)
		case <-ctx.Done():
		}
	}()

	return m.topics.Refresh(ctx)
}
