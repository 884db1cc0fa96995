package consumer

import (
	"context"

	"github.com/assignkit/assignkit/consumer/internal/topics"
	"github.com/assignkit/assignkit/consumer/internal/wait"
)

// A Pattern picks topics by their names, those to come as well. Its zero value picks none.
//
// Expressions are RE2's, as package regexp has them, and are about the whole name, as in Java and in Kafka's
// own protocol: "orders" is
// that topic only, "orders.*" all that begin so. A topic that is internal to Kafka, or whose name begins
// with two underscores, is never
// picked; name it in Topics if it is wanted. Nor is one that the user may not see, and what is not seen any
// more is given up.
type Pattern struct {
	Match   []string // a topic is picked if one of these matches,
	Exclude []string // and none of these does
}

// subscription checks the pattern together with topic names.
func (p Pattern) subscription(names []string) (*topics.Subscription, error) {
	return topics.NewSubscription(names, p.Match, p.Exclude)
}

// Subscribe changes what the running member reads: these topics and those of the pattern, in place of all that it read before. It stays in its
// group. Partitions of topics that it gives up are revoked as in any rebalance, and are processed until then.
//
// A change waits for a tenth of a second, and with it all that are made meanwhile become one rebalance; of several Subscribes, the last one
// counts. While a rebalance is under way or a callback runs, it waits for the end of that as well. It may be called in handlers and callbacks.
//
// It returns when the change is noted, not when the group has heard of it. What is no name of a topic and no regular expression is refused, and
// changes nothing, as is a subscription to nothing. Topics that are not there yet are waited for. New topics start as [Config.Start] says,
// unless they come to be later.
func (c *Consumer) Subscribe(topics []string, p Pattern) error {
	s, err := p.subscription(topics)
	if err != nil {
		return err
	}
	m, err := c.running()
	if err != nil {
		return err
	}
	m.topics.Subscribe(s)
	if wait.Closed(m.loop.Done()) {
		return ErrNotRunning
	}
	m.loop.TopicsChanged(false)
	m.topics.RefreshSoon()
	return nil
}

// RefreshTopics has topics looked at now, and some times within the two seconds that follow, as a broker may hear of a new topic later than
// who has made it. It returns when the member knows what is there, which starts a rebalance if that matters; or with an error, if no broker tells
// before ctx ends. Other members of the group look when they hear of the rebalance.
func (c *Consumer) RefreshTopics(ctx context.Context) error {
	m, err := c.running()
	if err != nil {
		return err
	}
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
