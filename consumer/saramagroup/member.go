package saramagroup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/extension"
	"github.com/assignkit/assignkit/consumer/internal/saramahost/dropin"
	"github.com/assignkit/assignkit/internal/wait"
)

const (
	// leavePatience is how long a leaving member waits for an unreachable
	// coordinator. The session timeout removes the member anyway.
	leavePatience = time.Second
	// brokerPatience is how long a session waits for the broker to assign
	// changed topics under KIP-848, where no rebalance need follow.
	brokerPatience = 5 * time.Second
)

// A member holds a consumer for the duration of its Run call.
type member struct {
	consumer      *consumer.Consumer
	sessions      *dropin.Sessions
	brokerAssigns bool
	topics        []string
	replans       bool        // the last Consume was cancelled, and the strategy may read outside data
	idle          *time.Timer // makes the member leave if no further session begins; nil before that

	running context.Context
	abort   context.CancelFunc // leaves the group without waiting for other members to take over
	ended   context.Context    // cancelled when Run has returned

	// These fields are set when Run has returned.
	err    error // Run's result, unless it went to the Errors channel
	fenced bool
}

// join starts a member.
func (g *group) join(topics []string) error {
	config := g.settings.consumer
	config.Topics = topics
	config.Brokers = g.seeds
	if g.sharesClient() {
		config.Brokers = addrsOf(g.client)
	}

	// Fetch errors reach the Errors channel through the observer. Routine ones
	// wake watchLeaders instead.
	troubled := wait.NewSignal()
	observer := config.Observer
	config.Observer = consumer.ObserverFunc(func(e consumer.Event) {
		g.errors.observe(e, troubled.Notify)
		if observer != nil {
			observer.Observe(e)
		}
	})

	joined, err := newMember(config, g.settings.sarama.Consumer.Group.Member.UserData)
	if err != nil {
		return err
	}
	joined.brokerAssigns = g.opts.brokerAssigns()
	joined.sessions = dropin.New(dropin.Options{
		Config: g.settings.sarama, Restart: g.settings.restart, Send: g.errors.send, Group: &g.shared,
		GetOffset: g.client.offset,
	})

	joined.running, joined.abort = context.WithCancel(context.Background())
	ended, end := context.WithCancel(context.Background())
	joined.ended = ended
	go func() {
		defer end()
		g.run(joined, &config)
	}()
	go joined.watchLeaders(g.client, g.settings.sarama.Consumer.Retry.Backoff, troubled, &g.errors)
	if g.sharesClient() {
		go joined.followBrokers(g.client)
	}

	g.member = joined
	g.latest.Store(joined)
	return nil
}

// newMember returns a member whose consumer follows Sarama's rules.
func newMember(config consumer.Config, userData []byte) (*member, error) {
	c, err := extension.New(consumer.New, config, extension.Options{DropIn: true, UserData: userData})
	if err != nil {
		return nil, err
	}
	return &member{consumer: c, topics: config.Topics}, nil
}

// run runs a member until it ends.
func (g *group) run(m *member, config *consumer.Config) {
	err := extension.RunSessions(m.running, m.consumer, m.sessions)
	if err == nil {
		return
	}
	if errors.Is(err, consumer.ErrNoCommonAssignor) && g.opts.handsOver() && !g.opts.Bridge {
		err = fmt.Errorf("%w: %w", errNeedsBridge, err)
	}
	config.Logger.Warn("the member has ended with an error", "group", config.Group, "error", err)
	m.fenced = errors.Is(err, sarama.ErrFencedInstancedId)
	// Sarama reports a refusal in a session on the Errors channel, and the next
	// Consume joins again. If the refusal lasts, that call returns it.
	_, refused := errors.AsType[sarama.KError](err)
	closing := g.closing.Err() != nil && !m.fenced
	if !closing && (refused && m.sessions.HasBegun() || errors.Is(err, consumer.ErrClusterChanged)) {
		g.errors.send(saramaError(err))
		return
	}
	m.err = err
	if outage := m.sessions.Outage(); outage != nil && errors.Is(err, consumer.ErrUnclean) {
		m.err = fmt.Errorf("%w: %w", err, outage)
	}
}

// continues reports whether a session on the topics merely follows a rebalance,
// in which the member has seen no trouble with them.
func (m *member) continues(topics []string) bool {
	return m.sessions.Restarted() && slices.Equal(topics, m.topics) && m.seesItsTopics()
}

// seesItsTopics reports whether the member is in the group, and has no trouble
// with its topics.
func (m *member) seesItsTopics() bool {
	parts := m.sessions.Member()
	return parts != nil && parts.InGroup() && len(parts.TopicProblems()) == 0
}

// startIdling makes the member leave after the timeout, unless resume is called.
// Sarama sends heartbeats only during Consume, so its member would expire then.
func (m *member) startIdling(timeout time.Duration) {
	m.idle = time.AfterFunc(timeout, func() { m.sessions.Quit("no session began within the session timeout") })
}

// resume prepares an idle member for a session on the topics. It returns false
// if that needs a new member.
func (m *member) resume(topics []string, rebalanceTimeout time.Duration) bool {
	inTime := m.idle.Stop()
	if !inTime {
		return false
	}
	patience := max(2*rebalanceTimeout, brokerPatience) // another rebalance may come first
	if slices.Equal(topics, m.topics) {
		return m.replan(patience)
	}
	if m.brokerAssigns {
		patience = brokerPatience
	}
	m.sessions.Resubscribed(patience)
	m.topics = topics
	err := m.consumer.Subscribe(topics, consumer.Pattern{})
	if err == nil && !m.brokerAssigns {
		err = m.consumer.Rejoin("the subscription changed")
	}
	return err == nil // a new member reports an invalid topic
}

// replan starts a rebalance if a leader's Consume was cancelled. Sarama's programs
// do that to have their strategy plan again. It returns false if the member has
// ended.
func (m *member) replan(patience time.Duration) bool {
	parts := m.sessions.Member()
	if !m.replans || parts == nil || !parts.Leads() {
		return true
	}
	m.sessions.Replanning(patience)
	err := m.consumer.Rejoin("Consume was called again")
	return err == nil
}

// dropStopped forgets a member that has stopped or is leaving. It returns the
// error, if the member has failed.
func (g *group) dropStopped() error {
	m := g.member
	if m == nil {
		return nil
	}
	parts := m.sessions.Member()
	asked := m.sessions.HasQuit() || m.running.Err() != nil
	if m.ended.Err() == nil && !asked && (parts == nil || !parts.Shutdown.HasBegun()) {
		return nil
	}
	m.await()
	err := g.leave()
	if asked {
		return nil // the member has logged it
	}
	return err
}

// leave stops the running member, if any, and returns its error. No session may
// be active.
func (g *group) leave() error {
	m := g.member
	if m == nil {
		return nil
	}
	if m.idle != nil {
		m.idle.Stop()
	}
	m.abort()
	m.await()
	if m.fenced {
		g.fencedID = m.sessions.MemberID()
	}
	g.member = nil
	return m.err
}

// await waits for a member that is stopping.
func (m *member) await() {
	for wait.Sleep(m.ended, leavePatience) {
		if parts := m.sessions.Member(); parts != nil {
			parts.GiveUp(m.sessions.OnlyCommitsFail())
		}
	}
}

// checkFence returns an error while another process has the member's instance
// id. A new member would fence that process in turn. Like Sarama's, the request
// has the old member id, which is fenced only while the other process lasts.
func (g *group) checkFence() error {
	if g.fencedID == "" {
		return nil
	}
	err := g.client.RefreshCoordinator(g.id)
	if err != nil {
		return err
	}
	coordinator, err := g.client.Coordinator(g.id)
	if err != nil {
		return err
	}
	response, err := coordinator.Heartbeat(&sarama.HeartbeatRequest{
		Version: 3, GroupId: g.id, MemberId: g.fencedID, GenerationId: -1,
		GroupInstanceId: &g.settings.instanceID,
	})
	if err != nil {
		_ = coordinator.Close() // the next request connects again
		return err
	}
	if !errors.Is(response.Err, sarama.ErrUnknownMemberId) && !errors.Is(response.Err, sarama.ErrIllegalGeneration) {
		return response.Err
	}
	g.fencedID = ""
	return nil
}
