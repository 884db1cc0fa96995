package consumer

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/assignment"
	"github.com/assignkit/assignkit/consumer/internal/commit"
	"github.com/assignkit/assignkit/consumer/internal/fetch"
	"github.com/assignkit/assignkit/consumer/internal/groupclient"
	"github.com/assignkit/assignkit/consumer/internal/leader"
	"github.com/assignkit/assignkit/consumer/internal/loop"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/consumer/internal/shutdown"
	"github.com/assignkit/assignkit/consumer/internal/starts"
	"github.com/assignkit/assignkit/consumer/internal/topics"
	"github.com/assignkit/assignkit/internal/group/handover"
	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/internal/group/workload"
	"github.com/assignkit/assignkit/internal/host"
	"github.com/assignkit/assignkit/internal/host/describe"
	"github.com/assignkit/assignkit/internal/owner"
	"github.com/assignkit/assignkit/strategy"
)

const (
	// gatherTime is how long a change of subscription or labels waits for
	// further changes.
	gatherTime = 100 * time.Millisecond
	// joinRefreshTime is how long a join waits for a metadata refresh.
	joinRefreshTime = time.Second / 2
	// hookTime bounds the wait for an assignor's hook. Other clients wait longer,
	// because they get no user data between rebalances to fall back on.
	hookTime = 2 * time.Second
)

// newMember builds a member without connecting to a broker. The caller holds
// c.mu. If newMember succeeds, the caller must call run.
func newMember(ctx context.Context, c *Consumer, cfg *Config, deliver delivery, from origin) (*member, error) {
	if err := cfg.Batch.checkDelivery(deliver); err != nil {
		return nil, err
	}

	m := &member{consumer: c, delivery: deliver, started: time.Now()}
	if err := m.init(cfg, deliver, from, m.fetchReported); err != nil {
		return nil, err
	}

	owning, endOwner := owner.New(ctx)
	m.endOwner = endOwner
	m.shutdown = shutdown.New(owning, cfg.CloseTimeout, cfg.CloseTimeout/membership.LeaveShare)
	m.runContext = ctx
	m.closing = c.isClosing
	m.rebalances.init(m)

	// With manual commits, the application may commit through another Kafka
	// client. In the other modes, commits are known to pass through the member.
	if cfg.Commits != CommitManual || m.transactional() {
		m.commitGuard.Trust()
	}

	// Each part takes earlier parts in its options. It reaches later ones
	// through closures, which are not called before the member runs.
	m.wireLoop()
	m.wireClient()
	m.wireTopics()
	m.wireMeter()
	m.wireAssignors()
	m.wirePlanner()
	m.wirePartitions()
	m.table.PauseAll(c.allPaused)
	m.wireReporter()
	m.wireCommitter()
	m.wireAssignments()

	deliver.bind(m)
	return m, nil
}

// wireLoop creates the event loop.
func (m *member) wireLoop() {
	m.loop = loop.New(loop.Options{
		Started: m.started, CommitInterval: m.cfg.CommitInterval, RebalanceTimeout: m.cfg.RebalanceTimeout,
		AlwaysLeave: m.cfg.LeaveOnClose == LeaveAlways, NeverLeave: m.cfg.LeaveOnClose == LeaveNever,
		RetryAssign: m.cfg.RetryAssign, Problems: &m.problems, Shutdown: m.shutdown, Log: m.log, InStore: m.inStore,
		Events: loop.Events{
			RebalanceBegan:   m.rebalances.began,
			RebalanceEnded:   m.rebalances.ended,
			CoordinatorLost:  func(err error) { m.observe(CoordinatorLost{Err: err}) },
			CoordinatorFound: func(after time.Duration) { m.observe(CoordinatorFound{Away: after}) },
			Trouble:          func(err error) { m.observeRepeated("group", GroupTrouble{Err: err}) },
			HandOverSkipped:  m.warnSkippedHandOver,
			BeforeSend:       m.sentinel.update,
		},
	})

	m.fail = m.loop.Fail
	m.problems.KeepsPaused = m.isUnproven
}

// wireClient creates the coordinator's client, which posts its responses to the
// event loop.
func (m *member) wireClient() {
	cfg := m.clientConfig()
	cfg.Rebalance = m.cfg.RebalanceTimeout
	cfg.Outcome = m.delivery.properties().outcome
	m.client = groupclient.New(cfg, m.loop.Deliver)
}

// wireTopics creates the metadata watcher, and the tracker of where partitions
// without a committed offset start.
func (m *member) wireTopics() {
	subscription, _ := m.cfg.Pattern.subscription(m.cfg.Topics) // New has already validated the topics and pattern
	m.topics = topics.NewWatcher(m.metadata, topics.Options{
		Subscription: subscription, Interval: m.cfg.TopicInterval, Log: m.log,
		Owned:   func() []strategy.TopicPartitions { return m.table.Owned() },
		Changed: m.loop.TopicsChanged, RefreshedForJoin: m.loop.TopicsRefreshed, Events: m.topicEvents(),
		Refreshed: func(ctx context.Context) { m.starts.Refresh(ctx) },
		Waiting:   func() bool { return m.loop.Status().Deferring },
		BrokerWatches: func() (names, pattern bool) {
			status := m.loop.Status()
			return status.ByBroker, status.ByRegex
		},
	})

	dropIn := m.cfg.dropIn
	m.starts = starts.New(starts.Options{
		Start: m.cfg.Start, Manual: m.cfg.Commits == CommitManual && !m.transactional(),
		NoGuessing: dropIn.noGuessing, ReaderFindsEnd: dropIn.readerFindsEnd, NoLeaderEpochs: dropIn.saramaEpochs,
		Sarama: m.conf, Topics: m.topics, Group: m.client, Log: m.log, Commit: m.loop.CommitStarts,
		Names: partition.Ranges, Guard: &m.commitGuard, Transactional: m.transactional(),
		Failed:  func(failed map[strategy.TopicPartition]error) { m.committer.ReportFailures(failed) },
		Stored:  func(p strategy.TopicPartition) { m.committer.StartStored(p) },
		Waiting: func() bool { return m.loop.Status().Deferring },
		Owned:   func() []strategy.TopicPartitions { return m.table.Owned() },
		Sender: func() (groupclient.Sender, bool) {
			s := m.loop.Status()
			return groupclient.Sender{MemberID: s.MemberID, Generation: s.Generation}, s.CanCommit
		},
	})
}

// wireAssignors creates the hosts of the assignors.
func (m *member) wireAssignors() {
	opts := host.Options{
		Timeout: m.cfg.AssignTimeout, HookTimeout: hookTime, UserData: m.cfg.extension.UserData,
		Signals: &m.cfg.Signals, Logger: m.cfg.Logger, Call: enterCode, Native: true,
		Events: host.Events{
			OnFailure:       func(f strategy.Failure) { m.notify(AssignorFailed{Failure: f}) },
			OnMissingSignal: func(e host.MissingSignal) { m.notify(SignalMissing(e)) },
			OnSignalTrouble: func(signal string, err error) { m.notify(SignalTrouble{Signal: signal, Err: err}) },
			OnPluginProblem: m.notePluginProblem,
			OnSupplier:      func() { m.loop.TopicsChanged(false) },
		},
	}
	if store := m.load.store; store != nil {
		opts.LoadReports = func(ctx context.Context) (workload.Reports, error) {
			return store.ReadAll(ctx, m.assignors.Collector().SettledTopics())
		}
	}

	m.assignors = host.NewMember(m.shutdown.Callbacks, m.cfg.Assignors, opts)
	m.assignors.Collector().LimitWait(m.cfg.RebalanceTimeout) // heartbeats keep the session alive meanwhile
}

// wirePlanner creates the planner, which computes assignments while the member
// leads the group.
func (m *member) wirePlanner() {
	opts := leader.Options{
		Group: m.cfg.Group, AssignTimeout: m.cfg.AssignTimeout, Signals: m.cfg.Signals, Member: m.assignors,
		Sarama: m.conf, Topics: m.topics, Starts: m.starts, Client: m.client, Log: m.log,
		Call: enterCode, SpecOf: specOf,
	}
	if h := m.cfg.HandOver; !h.Off {
		opts.HandOver = &handover.Timing{After: h.After, Grace: h.Grace}
	}
	m.planner = leader.New(opts)

	m.assignors.Attach(host.Client{
		Group: m.cfg.Group, Rebalance: m.loop.RejoinIfStable, Connect: m.planner.Connect, Describe: m.planner.Describe,
	})
}

// wirePartitions creates the table of partition workers, and points the
// watchdog at them.
func (m *member) wirePartitions() {
	m.positions.ExactCommits = m.cfg.dropIn.exactCommits
	m.positions.NoEpochs = m.cfg.dropIn.saramaEpochs
	m.table = partition.NewTable(partition.Options{
		Group: m.cfg.Group, ManualCommits: m.cfg.Commits == CommitManual, RetryInterval: m.cfg.TopicInterval,
		Marks: m.delivery.properties().marks, OutlastsDenial: m.cfg.dropIn.outlastsDenial,
		Transactional: m.transactional(),
		Fetcher:       m.fetcher, Client: m.client, Topics: m.topics, Positions: &m.positions,
		Starts: m.starts, Guard: &m.commitGuard,
		ClearEpoch: func(p strategy.TopicPartition) { m.committer.RenewOnce(p) },
		Meter:      m.load.meter, Shutdown: m.shutdown, Log: m.log,
		NewDispatcher: func(w *partition.Worker) partition.Dispatcher { return m.delivery.dispatcher(m.newSink(w), w) },
		CallReset: func(w *partition.Worker, f callbacks.ResetFunc, r callbacks.Reset) bool {
			return m.newSink(w).callReset(f, r)
		},
		Trouble: m.observeTrouble, Fail: m.fail,
		ReadFailed: func(p strategy.TopicPartition, err error) { m.fail(readError(p, err)) },
	})

	m.watchdog.Partitions = func() (list []*partition.Partition) {
		for _, w := range m.table.Workers() {
			list = append(list, &w.Partition)
		}
		return list
	}
	m.watchdog.Stuck = func(p strategy.TopicPartition, offset int64, since time.Duration) {
		stuck := m.stuckError(p, offset, since)
		m.observe(HandlerStuck{Err: stuck})
		if m.cfg.LeaveWhenStuck {
			go m.fail(stuck) // m.fail may block while it waits for the event loop
		}
	}
}

// wireCommitter creates the committer, and connects package transact if it is
// in use.
func (m *member) wireCommitter() {
	m.committer = commit.New(m.loop, m.table, m.commitReporter(), m.shutdown, m.cfg.Commits == CommitManual)
	m.committer.Renewer.Log = m.log
	m.committer.Renewer.OnlyRepairs = m.cfg.dropIn.onlyRepairs && !m.cfg.brokerAssigns()

	if results := m.cfg.extension.Results; results != nil {
		m.committer.Transactions = results
		results.UsePartitions(m.table, &m.positions)
		results.UseShutdown(m.shutdown)
	}
}

// wireAssignments creates the manager that runs the application's callbacks.
func (m *member) wireAssignments() {
	transactional := m.transactional() // a transaction commits by topic name, not id
	m.assignments = assignment.New(assignment.Options{
		Group: m.cfg.Group, RetryAssign: m.cfg.RetryAssign,
		Callbacks: entering{m.cfg.Callbacks, m.cfg.Workers > 0, storeView{m}},
		Preparer:  m.preparer(), PrepareTimeout: m.cfg.PrepareTimeout, Post: m.loop.Post,
		SkipsEpochs: m.cfg.brokerAssigns(),
		// A Sarama host sets CommitManual in m.cfg, and commits the marks itself.
		AutoCommits:   m.consumer.cfg.Commits == CommitAuto || transactional,
		RevokeTimeout: m.cfg.RevokeTimeout, RebalanceTimeout: m.cfg.RebalanceTimeout, SlowCallback: m.slowCallback(),
		Table: m.table, Committer: m.committer, Topics: m.topics, Starts: m.starts, Problems: &m.problems,
		Shutdown: m.shutdown, Log: m.log,
		MemberID: func() string { return m.loop.Status().MemberID }, LossReason: m.loop.LossReason,
		ClusterID: m.pin.ClusterID, Seek: m.consumer.Seek, Eager: isEager(m.cfg.Assignors),
		CommitsByID: func() bool { return !transactional && m.client.CommitsByID() },
		Call:        m.loop.Call, Owns: m.loop.Owns, Fail: m.fail, Trouble: m.observeTrouble,
		Events: assignment.Events{
			CallbackBlocked:  func(e assignment.Blocked) { m.observe(CallbackBlocked(e)) },
			CallbackReturned: func(e assignment.Returned) { m.rebalances.callbackReturned(CallbackReturned(e)) },
			PreparerReturned: func(e assignment.Returned) {
				m.observe(CallbackReturned(e))
				if e.Callback == "discard" && e.Err != nil {
					m.shutdown.Report(fmt.Errorf("consumer: OnDiscard of %s: %w", partition.Names(e.Partitions), e.Err))
				}
			},
			HandlerLate: func(p strategy.TopicPartition, offset int64, after time.Duration) {
				m.observe(m.delivery.late(HandlerCancelled{Partition: p, Offset: offset, After: after}))
			},
			HandlerAbandoned: func(p strategy.TopicPartition, offset int64, after time.Duration) {
				m.observe(HandlerStuck{Err: m.stuckError(p, offset, min(after, m.cfg.RevokeTimeout)), Lost: true})
			},
			HandlerReturned: m.watchdog.Returned,
		},
	})
}

// newMachine returns the state machine for the configured group protocol.
func (m *member) newMachine(nudgeAddr netip.AddrPort) (loop.Machine, error) {
	cfg := m.cfg

	// A join waits for a metadata refresh and for the assignors' user data.
	// Each wait must stay well below the timeouts after which the group removes
	// the member.
	beforeJoin := min(cfg.SessionTimeout, cfg.RebalanceTimeout) / 4
	machine := membership.Config{
		Group: cfg.Group, ClientID: m.conf.ClientID, InstanceID: cfg.InstanceID, Rack: m.conf.RackID,
		Labels: cfg.Labels, Capacity: cfg.Capacity, Started: m.started, Seed: rand.Uint64(),
		Session: cfg.SessionTimeout, Rebalance: cfg.RebalanceTimeout, Heartbeat: cfg.HeartbeatInterval,
		Leave: cfg.CloseTimeout, Dial: m.conf.Net.DialTimeout,
		Request:  min(m.conf.Net.ReadTimeout, cfg.RebalanceTimeout/3),
		HandOver: !cfg.HandOver.Off, Prepares: m.preparer() != nil, Nudge: nudgeAddr, Gather: gatherTime,
		RefreshWait: min(joinRefreshTime, beforeJoin), UserData: min(hookTime, beforeJoin),
	}

	machine.SingleAttempt = cfg.dropIn.singleAttempt
	machine.OutlastsDenial = cfg.dropIn.outlastsDenial
	machine.FullRevokeTime = cfg.dropIn.fullRevokeTime
	machine.RevokesBeforeJoin = cfg.dropIn.revokesBeforeJoin && cfg.HandOver.Off
	if cfg.dropIn.fullReadTimeout {
		machine.Request = m.conf.Net.ReadTimeout
	}
	if cfg.dropIn.saramaReasons {
		machine.Reword = loop.SaramaReason
	}

	if machine.Prepares && (cfg.HandOver.Off || isEager(cfg.Assignors)) {
		m.log.Warn("OnPrepare will not be called; it needs hand-over and cooperative assignors")
	}

	if cfg.brokerAssigns() {
		if cfg.SessionTimeout != defaultSessionTimeout {
			m.observe(GroupTrouble{Err: fmt.Errorf("the session timeout of %v only says when this member gives up its "+
				"partitions; others take over after the group's consumer.session.timeout.ms, which must not be shorter",
				cfg.SessionTimeout)})
		}
		machine.ServerAssignor = cfg.ServerAssignor
		machine.HoldAfter = cfg.HandOver.After
		machine.MaxHold = cfg.maxHold()
		return membership.NewConsumer(machine)
	}

	// The remaining settings apply only to the classic protocol.
	if cfg.revisionObstacle() == "" {
		machine.Revision = cfg.Revision
	}
	machine.Conversion = cfg.statedConversion()
	machine.OwnAssignors = cfg.ownAssignors

	for i, assignor := range cfg.Assignors {
		offer := membership.Offer{
			Name: assignor.Name(), Protocol: strategy.ProtocolOf(assignor), Raw: describe.IsRaw(assignor),
		}
		offer.Plain = leader.IsPlain(assignor)
		offer.OwnSignals = len(cfg.Signals.Measure) > 0
		offer.Policy = m.assignors.Hosts[i].Watch().Reported
		machine.Offers = append(machine.Offers, offer)
	}
	return membership.New(machine)
}

// preparer returns the application's OnPrepare, or nil. It uses the original
// callbacks, because a [delivery] may have wrapped the callbacks in m.cfg.
func (m *member) preparer() callbacks.OnPrepare {
	if p := callbacks.PreparerOf(m.consumer.cfg.Callbacks); p != nil {
		return enteringPreparer{p}
	}
	return nil
}

// fetchReported turns a report from the fetcher into an event. It ignores
// errors caused by the member closing its own connections.
func (m *member) fetchReported(report fetch.Report) {
	trouble, _ := report.(fetch.Trouble)
	if _, final := errors.AsType[*fetch.PartitionError](trouble.Err); final || m.gate.Cause() == nil {
		m.observeFetch(report)
	}
}

// newSink returns the sink that delivers a worker's records.
func (m *member) newSink(worker *partition.Worker) *sink {
	return &sink{
		Partition: &worker.Partition, runner: &m.runner, watch: worker.Account.Stopwatch(), seek: m.seekFor(worker),
		commit: func(ctx context.Context, offsets commit.Offsets, epoch uint64) error {
			// The application may keep a message, and commit it after the
			// partition has moved or Run has ended.
			if !worker.Owned() {
				return commit.Failures{worker.At: ErrNotOwned}.Err()
			}
			if _, err := m.consumer.running(); err != nil {
				return err
			}
			return m.committer.CommitInEpochs(ctx, offsets, partition.Epochs{worker.At: epoch})
		},
	}
}
