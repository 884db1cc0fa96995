package consumer

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/internal/assignment"
	"github.com/assignkit/assignkit/consumer/internal/commit"
	"github.com/assignkit/assignkit/consumer/internal/commitguard"
	"github.com/assignkit/assignkit/consumer/internal/leader"
	"github.com/assignkit/assignkit/consumer/internal/loop"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/consumer/internal/readiness"
	"github.com/assignkit/assignkit/consumer/internal/shutdown"
	"github.com/assignkit/assignkit/consumer/internal/starts"
	"github.com/assignkit/assignkit/consumer/internal/topics"
	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/internal/host"
	"github.com/assignkit/assignkit/strategy"
)

// A member holds the components of a [Consumer] for one call of Run on one
// cluster. [newMember] connects them.
type member struct {
	runner
	consumer *Consumer
	delivery delivery
	started  time.Time
	failed   bool   // the application or a partition failed; valid after run
	endOwner func() // see [owner.New]

	shutdown    *shutdown.State
	loop        *loop.Loop
	topics      *topics.Watcher
	starts      *starts.Tracker
	assignors   *host.Member
	planner     *leader.Planner
	table       *partition.Table
	committer   *commit.Committer
	commitGuard commitguard.Guard
	assignments *assignment.Manager
	rebalances  rebalanceReporter
	sentinel    sentinelClient
	load        loadWiring

	trialFailure   atomic.Pointer[error] // what last kept failing
	provenByRecord atomic.Bool           // the member has been proven, after it has handled a record
}

// run implements [Consumer.Run]. It connects, runs the event loop until the
// membership has ended, and then shuts the other parts down.
func (m *member) run(ctx context.Context) error {
	// These last steps also follow a failure to connect. They run in reverse:
	//
	//  1. closeLoop unblocks the goroutines that post to the event loop, as
	//     close waits for some of them.
	//  2. Release cancels handlers and callbacks, once nothing waits for them.
	//  3. The load store closes once its users, the reporter and the assignors,
	//     have stopped.
	//  4. close ends the observer's queue, so it follows every step that may
	//     report an event.
	//  5. endOwner comes last, as it lets another consumer take over what this
	//     one's callbacks have left behind.
	defer m.endOwner()
	defer m.close()
	if m.load.store != nil {
		defer m.load.store.Close()
	}
	defer m.shutdown.Release()
	defer m.closeLoop()

	// Stopping a member that is still connecting is not a failure.
	connecting, connected := m.loop.UntilStopped(ctx)
	err := m.connect(connecting, m.topics.Start)
	connected()
	if ctx.Err() != nil || m.loop.Stopped() {
		return nil
	}
	if err != nil {
		return err
	}

	// The nudger and the sentinel outlive the event loop. The loop nudges the
	// other members after LeaveGroup, and the process may die during shutdown.
	// Stopping the sentinel may take seconds, so an extra Release cancels any
	// remaining callbacks before that.
	nudger := m.loop.ListenForNudges(m.cfg.Nudge.Listen, m.cfg.Nudge.Advertise)
	defer nudger.Close()
	m.sentinel.begin(&m.runner)
	defer m.sentinel.end()
	defer m.shutdown.Release()

	watching, unwatch := context.WithCancel(ctx)
	var watchers sync.WaitGroup
	m.startWatchers(watching, &watchers)

	// The loop also carries out the first half of shutdown: the hand-over, the
	// last commits, OnRevoke and LeaveGroup.
	result := m.runLoop(ctx, nudger)
	m.failed = result.Failure != nil

	// Nothing reads the loop's inbox now. Close the loop first, because the
	// steps below wait for goroutines that may be posting to it or awaiting a
	// commit.
	m.closeLoop()

	// A handler that still runs can no longer commit. Cancel it early, so that
	// it can return during the next steps.
	m.shutdown.CancelHandlers()

	// Explaining why the coordinator refused the member may take a request to
	// it, so this must precede disconnect.
	refusal := m.explainRefusal(ctx, result.Refusal)

	// Ending the delivery frees the workers that wait for polled records, so it
	// must precede AwaitWorkers. OnPrepare and OnDiscard get until the shutdown
	// deadline, so wait for them before Release cancels them.
	deliveryErr := m.delivery.end(m)
	prepareErr := m.assignments.AwaitPreparations()
	ended := errors.Join(deliveryErr, prepareErr)

	// Cancel the watchers first, so that they do not report the closed
	// connections as an outage. Disconnect before the wait, because that ends
	// the requests that are still in flight.
	unwatch()
	m.disconnect()
	watchers.Wait()

	// Close waits for the assignors' dry runs, which only end with the watchers'
	// context. So it follows unwatch.
	m.assignors.Close(shutdown.Grace)

	// The workers get only a short grace period. So wait for them last, when
	// the loop, the delivery and the fetcher can no longer block them.
	workersErr := m.shutdown.AwaitWorkers()
	ended = errors.Join(ended, workersErr)

	// Collect the errors only now, as the goroutines awaited above may add
	// some.
	var uncommitted error
	if !m.cfg.dropIn.omitsCommitErrors {
		uncommitted = m.committer.Err()
	}
	err = errors.Join(result.Failure, refusal, uncommitted, m.shutdown.Err(), result.Leave, ended)
	if result.Late && !errors.Is(err, ErrUnclean) {
		return errors.Join(err, ErrUnclean)
	}
	return err
}

// startWatchers starts the member's background goroutines, which run until ctx
// ends. It adds them to watchers, except for those of the assignors.
func (m *member) startWatchers(ctx context.Context, watchers *sync.WaitGroup) {
	watchers.Go(func() { m.topics.Run(ctx) })
	watchers.Go(func() { m.watchdog.Run(ctx) })
	watchers.Go(func() { m.watchCluster(ctx, m.loop.Abandon) })

	// These two act only once shutdown has begun.
	watchers.Go(func() { m.loop.WatchNetwork(ctx, m.cfg.CloseTimeout/membership.LeaveShare, m.probeBrokers) })
	watchers.Go(func() { m.prepareClose(ctx) })

	m.assignors.StartPlugins(ctx)
	m.assignors.WatchPolicies(ctx)

	if m.cfg.Revision != "" {
		watchers.Go(func() { m.watchTrial(ctx) })
		watchers.Go(func() { m.watchWork(ctx) })
	}
	if m.load.reporter != nil {
		watchers.Go(func() { m.load.reporter.Run(ctx) })
	}
}

// runLoop runs the event loop until the state machine has ended.
func (m *member) runLoop(ctx context.Context, nudger *loop.Nudger) loop.Result {
	machine, err := m.newMachine(nudger.Addr())
	if err != nil {
		return loop.Result{Failure: err}
	}

	return m.loop.Run(ctx, loop.Parts{
		Machine: machine, Client: m.client, Topics: m.topics, Starts: m.starts, Assignors: m.assignors,
		Planner: m.planner, Table: m.table, Committer: m.committer, Assignments: m.assignments, Nudger: nudger,
	})
}

// A pluginProblem is the readiness key of the assignor with this name.
type pluginProblem string

// notePluginProblem keeps the member from being ready while a plugin first
// starts, and while the member would leave partitions unread as leader.
func (m *member) notePluginProblem(assignor string, err error) {
	switch key := pluginProblem(assignor); {
	case err == nil:
		m.problems.Clear(key)
	case errors.Is(err, host.ErrStarting):
		m.problems.Set(key, 0, fmt.Errorf("consumer: the plugin of assignor %s is starting", assignor))
	default:
		m.problems.Set(key, 0, fmt.Errorf("consumer: as leader, this member would leave partitions unread: "+
			"a plugin cannot start: %w", readiness.Redact(err)))
	}
}

// prepareClose lets the fetcher connect for its last requests while the member
// leaves the group.
func (m *member) prepareClose(ctx context.Context) {
	select {
	case <-m.shutdown.Begun:
		m.fetcher.PrepareClose()
	case <-ctx.Done():
	}
}

// probeBrokers returns nil if any broker responds.
func (m *member) probeBrokers(ctx context.Context) error {
	_, err := m.metadata.Responses().Refresh(ctx, m.topics.Subscribed(), nil)
	return err
}

// closeLoop unblocks the goroutines that wait for the event loop, and fails all
// pending and future commits. It may be called more than once.
func (m *member) closeLoop() {
	m.loop.Close()
	m.committer.Close()
}

// slowCallback is how long a callback may run before the member is not ready.
func (m *member) slowCallback() time.Duration { return min(m.cfg.StuckAfter, m.cfg.RebalanceTimeout) }

// transactional reports whether package transact commits the offsets.
func (m *member) transactional() bool { return m.cfg.extension.Results != nil }

func (m *member) stuckError(p strategy.TopicPartition, offset int64, since time.Duration) *StuckError {
	return &StuckError{Partition: p, Offset: offset, For: since, polled: m.delivery.properties().polled}
}

// describeTime limits the requests that only improve an error's message.
const describeTime = 2 * time.Second

// explainRefusal is [Config.explain]. If the group has rejected the member's
// assignors, it asks the coordinator what the group uses.
func (m *member) explainRefusal(ctx context.Context, refusal error) error {
	if !errors.Is(refusal, wire.InconsistentGroupProtocol) || m.cfg.brokerAssigns() {
		return m.cfg.explain(refusal)
	}

	var offers []string
	for _, a := range m.cfg.Assignors {
		offers = append(offers, a.Name())
	}
	text := fmt.Sprintf("consumer: group %q rejects this member (%v): it offers %q, %s",
		m.cfg.Group, wire.InconsistentGroupProtocol, offers, m.describeMismatch(ctx))
	return brokerMessage{text, errors.Join(ErrNoCommonAssignor, sarama.ErrInconsistentGroupProtocol)}
}

// describeMismatch asks the coordinator why the group rejects the member's
// assignors. The result completes the sentence that explainRefusal begins.
func (m *member) describeMismatch(ctx context.Context) string {
	ctx, cancel := context.WithTimeout(ctx, describeTime)
	defer cancel()

	// Each group protocol has its own describe request. Try the classic one
	// first.
	group, err := m.client.Members(ctx, false)
	switch {
	case err != nil || len(group.Members) == 0:
	case group.Kind != "consumer":
		return fmt.Sprintf("but the name belongs to a group of type %q; use another Group", group.Kind)
	case group.Assignor != "":
		return fmt.Sprintf("and the group uses %q; offer that too", group.Assignor)
	default:
		return "and none of those is common to all members; the group is rebalancing, and does not say what it uses"
	}

	// No classic members were found, so the group may use the consumer
	// protocol.
	group, err = m.client.Members(ctx, true)
	if err == nil && len(group.Members) > 0 {
		return "but the group uses the consumer protocol; see the brokers' group.consumer.migration.policy"
	}
	return "and the group cannot be described; its members need one assignor in common"
}

// Some ordinary code turns hand-over off. The warnings below say so, with the
// fix.

// warnIfEager logs the assignors that make the member rebalance eagerly.
func (m *member) warnIfEager() {
	if m.cfg.dropIn.noEagerWarning {
		return
	}

	var eager, cooperative []string
	for _, a := range m.cfg.Assignors {
		if strategy.ProtocolOf(a) == strategy.ProtocolCooperative {
			cooperative = append(cooperative, a.Name())
		} else {
			eager = append(eager, a.Name())
		}
	}
	if len(eager) == 0 {
		return
	}

	fix := "wrap it in strategy.Cooperative, unless other clients need it as it is; " +
		"a running group must offer both for one deploy"
	if len(cooperative) > 0 {
		// The group is migrating, and its older members need the eager assignor
		// as it is.
		fix = "remove it from Assignors once all members offer " + cooperative[0]
	}
	m.log.Warn("an eager assignor turns hand-over off; each rebalance stops all of the member's partitions",
		"assignor", strings.Join(eager, ","), "fix", fix)
}

// warnSkippedHandOver logs that the end of Run's context has prevented a
// hand-over.
func (m *member) warnSkippedHandOver() {
	reason := "Run's context ended"
	fix := "stop the consumer with Close or Shutdown, or pass Run the context that CloseOn returns"
	if m.cfg.dropIn.saramaAdvice {
		reason = "the session ended before the member left"
		fix = "call Close while Consume runs, or set Options.HandOverOnCancel; " +
			"both need a Rebalance.Timeout longer than Heartbeat.Interval"
	}

	m.log.Warn("hand-over skipped; the member's partitions are idle until the group rebalances",
		"reason", reason, "fix", fix)
}
