package saramagroup

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/session"
	"github.com/assignkit/assignkit/internal/kafka/conn"
	"github.com/assignkit/assignkit/strategy"
)

// NewConsumerGroup replaces [sarama.NewConsumerGroup].
func NewConsumerGroup(addrs []string, groupID string, config *sarama.Config) (sarama.ConsumerGroup, error) {
	return Options{}.NewConsumerGroup(addrs, groupID, config)
}

// NewConsumerGroupFromClient replaces [sarama.NewConsumerGroupFromClient]. The member
// takes the client's configuration and brokers, and opens its own connections. The
// caller closes the client.
func NewConsumerGroupFromClient(groupID string, client sarama.Client) (sarama.ConsumerGroup, error) {
	return Options{}.NewConsumerGroupFromClient(groupID, client)
}

// NewConsumerGroup is the function [NewConsumerGroup] with options.
func (o Options) NewConsumerGroup(addrs []string, groupID string, config *sarama.Config) (sarama.ConsumerGroup, error) {
	client, err := conn.NewClient(addrs, config) // fails with the same errors as Sarama's constructor
	if err != nil {
		return nil, err
	}
	g, err := o.newGroup(groupID, client)
	if err != nil {
		_ = client.Close() // a Close error would hide the original error
		return nil, err
	}
	g.seeds = slices.Clone(addrs)
	return g, nil
}

// NewConsumerGroupFromClient is the function [NewConsumerGroupFromClient] with options.
func (o Options) NewConsumerGroupFromClient(groupID string, client sarama.Client) (sarama.ConsumerGroup, error) {
	if client == nil {
		return nil, sarama.ConfigurationError("client must not be nil")
	}
	if client.Closed() {
		return nil, sarama.ErrClosedClient
	}
	g, err := o.newGroup(groupID, client)
	if err != nil {
		return nil, err
	}
	return g, nil
}

// A group runs one member at a time. The member keeps running between calls of
// Consume, until a call's context ends, the topics change or the member fails.
type group struct {
	opts    Options
	client  sarama.Client
	seeds   []string // bootstrap addresses; nil if the application supplied the client
	config  consumer.Config
	restart bool // end the session whenever the member's partitions change

	closing   context.Context
	close     context.CancelFunc
	closeOnce sync.Once
	errors    errorChannel
	pauses    session.Pauses
	run       atomic.Pointer[session.Run] // runs the sessions of the latest member

	// turn is a lock that Consume holds, and guards the fields below. The lock
	// is a channel because waiting for a mutex would stop a test's virtual
	// clock.
	turn     chan struct{}
	member   *member  // nil if no member is running
	topics   []string // the latest member's topics
	fenced   bool
	leaveErr error // the error with which the latest member ended
}

func (o *Options) newGroup(groupID string, client sarama.Client) (*group, error) {
	config := client.Config()
	own, err := o.consumerConfig(groupID, config)
	if err != nil {
		return nil, err
	}
	g := &group{
		opts: *o, client: client, config: own, turn: make(chan struct{}, 1),
		restart: !allSupport(strategiesOf(config), sarama.RebalanceProtocolCooperative),
		errors:  errorChannel{c: make(chan error, config.ChannelBufferSize), wanted: config.Consumer.Return.Errors},
	}
	g.closing, g.close = context.WithCancel(context.Background())
	g.run.Store(session.New(session.Options{Pauses: &g.pauses}))
	return g, nil
}

func (g *group) Consume(ctx context.Context, topics []string, handler sarama.ConsumerGroupHandler) error {
	select {
	case g.turn <- struct{}{}:
		defer func() { <-g.turn }()
	case <-g.closing.Done():
		return sarama.ErrClosedConsumerGroup
	}
	switch {
	case g.closing.Err() != nil:
		return sarama.ErrClosedConsumerGroup
	case len(topics) == 0:
		return errors.New("no topics provided")
	case handler == nil:
		return errors.New("saramagroup: Consume needs a handler")
	}
	err := g.prepare(ctx, slices.Compact(slices.Sorted(slices.Values(topics))))
	if err != nil {
		return err
	}
	m := g.member
	began, err := g.runSession(ctx, m, handler)
	if ctx.Err() == nil && g.closing.Err() == nil && m.ended.Err() == nil {
		// Sarama sends heartbeats only during Consume. To match that, leave the
		// group if Consume is not called again within the session timeout.
		m.idle = time.AfterFunc(g.client.Config().Consumer.Group.Session.Timeout, m.expire)
		return err
	}
	failed := ctx.Err() == nil && g.closing.Err() == nil
	switch g.leave(); {
	case failed && (!began || !g.fenced): // Sarama reports fencing in the next call of Consume
		if err == nil {
			err = saramaError(g.leaveErr) // return the bare error code, because programs compare it with ==
		} else {
			err = errors.Join(err, g.leaveErr)
		}
		g.leaveErr = nil
	case began:
	case ctx.Err() != nil:
		err = ctx.Err()
	default:
		err = sarama.ErrClosedConsumerGroup
	}
	return err
}

// prepare ensures that a member is running and subscribed to the topics.
func (g *group) prepare(ctx context.Context, topics []string) error {
	changed := g.topics != nil && !slices.Equal(topics, g.topics)
	if m := g.member; m != nil {
		expired, failed := !m.idle.Stop(), m.ended.Err() != nil
		if expired || failed || changed || ctx.Err() != nil || g.client.Closed() {
			g.leave()
		}
		if err := g.leaveErr; failed && !m.expired.Load() && err != nil {
			g.leaveErr = nil
			return saramaError(err)
		}
	}
	switch {
	case g.client.Closed():
		return sarama.ErrClosedClient
	case g.fenced: // a new member would fence the process that has the instance id now
		return sarama.ErrFencedInstancedId
	case g.member != nil && g.member.run.InGroup():
		return nil
	case ctx.Err() != nil:
		g.leave()
		return ctx.Err()
	}
	// As in Sarama, the refresh fails during an outage. For a missing topic, it
	// creates the topic if the brokers allow that, and fails if they do not.
	if err := g.client.RefreshMetadata(topics...); err != nil {
		g.leave()
		return err
	}
	if g.member != nil {
		return nil
	}
	return g.join(topics, changed)
}

// runSession runs one session. The session also ends when ctx ends, the group
// is closed or the member stops.
func (g *group) runSession(ctx context.Context, m *member, h sarama.ConsumerGroupHandler) (began bool, err error) {
	parent := ctx
	if g.opts.HandOverOnCancel {
		parent = context.WithoutCancel(ctx)
	}
	running, cancel := context.WithCancel(parent)
	defer cancel()
	stop := func() {
		if g.opts.handsOver() && m.run.InSession() {
			m.consumer.Stop() // the final revocation during shutdown ends the session
		} else {
			cancel()
		}
	}
	if g.opts.HandOverOnCancel {
		defer context.AfterFunc(ctx, stop)()
	}
	defer context.AfterFunc(g.closing, stop)()
	defer context.AfterFunc(m.ended, cancel)()
	return m.run.Consume(running, h)
}

func (g *group) Errors() <-chan error { return g.errors.c }

// Close waits for Consume to return. As in Sarama, it returns the last unread
// error from the Errors channel.
func (g *group) Close() (err error) {
	g.closeOnce.Do(func() {
		g.close()
		g.turn <- struct{}{}
		if g.member != nil {
			g.member.idle.Stop()
			g.leave()
		}
		if err = g.errors.close(); err == nil && !g.fenced {
			err = g.leaveErr
		}
		if g.seeds != nil {
			if closeErr := g.client.Close(); closeErr != nil {
				err = closeErr
			}
		}
	})
	return err
}

func (g *group) Pause(partitions map[string][]int32)  { g.run.Load().Pause(in(partitions)) }
func (g *group) Resume(partitions map[string][]int32) { g.run.Load().Resume(in(partitions)) }
func (g *group) PauseAll()                            { g.run.Load().Pause(all) }
func (g *group) ResumeAll()                           { g.run.Load().Resume(all) }

func all(strategy.TopicPartition) bool { return true }

func in(partitions map[string][]int32) func(strategy.TopicPartition) bool {
	return func(p strategy.TopicPartition) bool { return slices.Contains(partitions[p.Topic], p.Partition) }
}
