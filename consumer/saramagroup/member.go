package saramagroup

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/session"
	"github.com/assignkit/assignkit/consumer/internal/wait"
)

// leavePatience is how long a leaving member waits for an unreachable
// coordinator. The session timeout removes the member anyway.
const leavePatience = 3 * time.Second

// A member holds a consumer for the duration of its Run call.
type member struct {
	consumer *consumer.Consumer
	run      *session.Run
	abort    context.CancelFunc // leaves the group without waiting for other members to take over
	ended    context.Context    // cancelled when Run has returned
	err      error              // Run's result

	idle    *time.Timer // stops the member if Consume is not called again within the session timeout
	expired atomic.Bool
}

func (m *member) expire() {
	m.expired.Store(true)
	m.abort()
}

// join starts a member. changed is true if the previous member had different
// topics.
func (g *group) join(topics []string, changed bool) error {
	config, m := g.config, &member{}
	if config.Topics, config.Brokers = topics, g.seeds; g.seeds == nil {
		for _, b := range g.client.Brokers() {
			config.Brokers = append(config.Brokers, b.Addr())
		}
	}
	// A restarted static member gets its old assignment back without a
	// rebalance, so force a rebalance if its topics have changed.
	rejoin := changed && g.client.Config().Consumer.Group.InstanceId != "" && !g.opts.brokerAssigns()
	config.Observer = consumer.ObserverFunc(func(e consumer.Event) {
		if _, joined := e.(consumer.RebalanceEnded); joined && rejoin {
			rejoin = false
			_ = m.consumer.Rejoin("the subscription changed") // Rejoin fails only if the member has stopped
		}
		if g.errors.observe(e); g.config.Observer != nil {
			g.config.Observer.Observe(e)
		}
	})
	var err error
	if m.consumer, err = consumer.New(config); err != nil {
		return err
	}
	m.run = session.New(session.Options{Restart: g.restart, Pauses: &g.pauses, Report: func(err error) {
		if !g.errors.send(err) {
			config.Logger.Warn("a session had an error", "group", config.Group, "error", err)
		}
	}})
	running, abort := context.WithCancel(context.Background())
	ended, end := context.WithCancel(context.Background())
	m.abort, m.ended = abort, ended
	go func() {
		defer end()
		m.err = consumer.SaramaHandler(session.Provided{Run: m.run}).Run(running, m.consumer)
		if errors.Is(m.err, consumer.ErrNoCommonAssignor) && g.opts.handsOver() && !g.opts.Bridge {
			m.err = fmt.Errorf("%w: %w", errNeedsBridge, m.err)
		}
		if m.err != nil {
			config.Logger.Warn("the member has ended with an error", "group", config.Group, "error", m.err)
		}
		if errors.Is(m.err, consumer.ErrClusterChanged) && running.Err() == nil && g.closing.Err() == nil {
			g.errors.send(m.err)
			m.err = nil // the next call of Consume joins the new cluster
		}
	}()
	g.member, g.topics, g.leaveErr = m, topics, nil
	g.run.Store(m.run)
	return nil
}

// leave stops the running member, if any, and waits for it. No session may be
// active.
func (g *group) leave() {
	m := g.member
	if m == nil {
		return
	}
	m.abort()
	for wait.Sleep(m.ended, leavePatience) {
		m.run.GiveUp()
	}
	if g.member, g.leaveErr = nil, m.err; errors.Is(m.err, sarama.ErrFencedInstancedId) {
		g.fenced = true
		g.errors.send(sarama.ErrFencedInstancedId)
	}
}
