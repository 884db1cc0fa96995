package consumer

import (
	"io"
	"log/slog"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/extension"
	"github.com/assignkit/assignkit/consumer/internal/fetch"
	"github.com/assignkit/assignkit/strategy"
)

// Config configures a [Consumer]. Group, Brokers, and Topics or Pattern are
// required. Every other field has a default, which its zero value selects. [New]
// copies the struct; do not change its slices, maps or interfaces afterwards.
//
// The fields come in these groups:
//
//   - Group and topics: Brokers, Group, Topics, Pattern
//   - Protocol and assignment: GroupProtocol, ServerAssignor, Conversion,
//     Assignors, AssignTimeout
//   - Callbacks: Callbacks, RetryAssign, PrepareTimeout
//   - Membership: InstanceID, LeaveOnClose, Rack, Labels, Capacity, Revision,
//     SessionTimeout, RebalanceTimeout, HeartbeatInterval
//   - Load and hand-over: Signals, MeasureLoad, HandOver
//   - Offsets: Commits, CommitInterval, Start, OutOfRange, ReadUncommitted
//   - Handling records: Batch, ReuseMessages, Workers, Parallel, Failure
//   - Slow handlers, stalled fetches and shutdown: RevokeTimeout, StuckAfter,
//     StalledAfter, LeaveWhenStuck, CloseTimeout
//   - Faster rebalances: Sentinel, Nudge
//   - Metadata and prefetching: TopicInterval, PartitionBuffer, Buffer
//   - Monitoring: Observer, Logger, Trace
//   - Connections: Sarama
//
// This table summarises the timeouts. Each field's comment has the details.
//
//	Field             Default  Limits                      When it expires
//	SessionTimeout    45 s     time without a heartbeat    the member is removed
//	RebalanceTimeout  60 s     revoking and rejoining      the member is removed
//	RevokeTimeout     30 s*    a handler, on revocation    its context ends
//	AssignTimeout     10 s*    the leader's assignor       a fallback assigns
//	PrepareTimeout    2 min    OnPrepare                   the partition moves
//	StuckAfter        5 min    one handler call            Ready fails
//	StalledAfter      30 s     a fetch without a response  the fetch restarts
//	CloseTimeout      30 s     the whole shutdown          Run returns an error
//
// A default with an asterisk depends on RebalanceTimeout.
type Config struct {
	// --- Group and topics ---

	Brokers []string // bootstrap addresses, host:port
	Group   string   // Kafka's group.id
	Topics  []string // topics to subscribe to; the consumer waits for missing ones
	Pattern Pattern  // selects further topics; see also [Consumer.Subscribe]

	// --- Protocol and assignment ---

	// GroupProtocol is Kafka's group.protocol. With [GroupProtocolConsumer],
	// New refuses Assignors, AssignTimeout, Labels, Capacity, Signals, Nudge
	// and HandOver.Grace. The default is [GroupProtocolClassic].
	GroupProtocol GroupProtocol
	// ServerAssignor is Kafka's group.remote.assignor, such as "uniform" or
	// "range". It needs [GroupProtocolConsumer]. If it is empty, the broker's
	// default applies.
	ServerAssignor string
	// Conversion says whether a KIP-848 member may join this member's classic
	// group. Such a join converts the group: the broker then computes
	// assignments, and Assignors is no longer used. The default is
	// [ConversionAuto].
	Conversion Conversion

	// Assignors lists the assignors that this member offers, in order of
	// preference. The group uses an assignor that all members offer. The member
	// rebalances cooperatively only if all of its assignors are cooperative;
	// otherwise it logs a warning. See [strategy.Cooperative]. If an assignor
	// fails, panics, times out or returns an invalid assignment, a fallback is
	// used. The default of package consumer is the cooperative sticky assignor.
	Assignors []strategy.Assignor
	// AssignTimeout limits how long the leader may take to compute an
	// assignment. The whole group waits for the assignment, for at most
	// RebalanceTimeout. A [*strategy.FallbackAssignor] divides AssignTimeout
	// among its assignors, and uses Logger unless it has its own. The default
	// is 10 s, or a third of RebalanceTimeout if that is less.
	AssignTimeout time.Duration

	// --- Callbacks ---

	// Callbacks are called when partitions are assigned, revoked or lost. May
	// be nil.
	//
	// A callback's context has the values of Run's context, but does not end
	// with it. Under KIP-848, its deadline is up to 2 s earlier while
	// partitions must move, which leaves time to tell the broker.
	//
	// Current is empty at shutdown, but also in an eager rebalance. If an error
	// ends Run, [Stats.State] is "leaving" during OnRevoke. At shutdown,
	// OnDiscard may run after the member has stopped, and its calls then fail
	// with [ErrNotRunning].
	Callbacks callbacks.Callbacks
	// RetryAssign says what happens when OnAssign returns an error. If false,
	// Run ends with that error. If true, the consumer calls OnRevoke and then
	// retries OnAssign, with a growing delay. Retries stop when OnAssign
	// succeeds, the member no longer owns the partitions, or shutdown begins.
	// An error that wraps [callbacks.ErrMisconfigured] is not retried.
	//
	// All partitions of the failed call wait until a retry succeeds. Package
	// saramagroup needs no such setting: Consume returns the error, and your
	// loop retries.
	RetryAssign bool
	// PrepareTimeout is how long a partition's move to this member waits for
	// [callbacks.OnPrepare]. After that, the callback's context ends and the
	// partition moves. The default is 2 min.
	PrepareTimeout time.Duration

	// --- Membership ---

	// InstanceID is Kafka's group.instance.id. Setting it makes the member
	// static: the member keeps its partitions across a restart. Each process
	// needs its own id.
	//
	// A static follower restarts without a rebalance. So does the leader of a
	// classic group, if all of these hold:
	//
	//   - The assignor is an eager range, range-even, roundrobin or sticky,
	//     ours or Sarama's. It has no wrapper or fallback, and sticky has no
	//     parameters.
	//   - All members have the same topics, and each partition has an owner.
	//   - The assignor would make the same shares, or with sticky, shares of
	//     the same sizes.
	//
	// Otherwise the leader rebalances once. It also does so on Redpanda, or if
	// it gets no description of the group that lists it.
	InstanceID string
	// LeaveOnClose says whether the member leaves the group on shutdown.
	LeaveOnClose LeaveOnClose
	// Rack is the member's rack, for rack-aware assignors and for fetching from
	// a nearby replica. The default is Sarama's RackID.
	Rack string
	// Labels describe the member to assignors. See [ErrSticky] and
	// [Consumer.SetLabels].
	Labels map[string]string
	// Capacity is the member's share of the load, relative to other members.
	// See [ErrSticky] and [Consumer.SetCapacity]. The default is 1.
	Capacity int32
	// Revision names the deployed version, such as a pod's pod-template-hash. In
	// a rolling deploy, each stopping member then hands all its partitions to one
	// new member, so that they move once. A new member waits for that for up to
	// CloseTimeout, and a stopping one for a third of it, so raise CloseTimeout.
	// The first new member does not wait, so that a bad image shows itself. If
	// its handler or OnAssign keeps failing, it hands its partitions back.
	// Revision needs dynamic members with hand-over, and the classic protocol;
	// otherwise the member reports [GroupTrouble]. See docs/operate/deploy.md.
	Revision string

	// SessionTimeout is how long the group waits for a heartbeat before it
	// removes the member. Brokers allow 6 s to 30 min by default. With
	// [GroupProtocolConsumer], the broker sets the session timeout. This field
	// then only limits how long the member keeps its partitions without a
	// heartbeat response. A dynamic member of a classic group uses at most 9 s
	// during its hand-over at shutdown. The default is 45 s.
	SessionTimeout time.Duration
	// RebalanceTimeout is how long the group waits for a member to revoke
	// partitions and rejoin, callbacks included. The default is 60 s.
	RebalanceTimeout time.Duration
	// HeartbeatInterval is the time between heartbeats. The default is 3 s, or
	// 1 s if an assignor uses load signals. With [GroupProtocolConsumer], the
	// default is the interval that the broker sets, and this field can only
	// shorten that interval.
	HeartbeatInterval time.Duration

	// --- Load and hand-over ---

	// Signals configures how the leader measures values that assignors use,
	// such as lag.
	Signals Signals

	// MeasureLoad makes the member measure and report its load, with any
	// assignor and group protocol. A member whose assignor uses load signals
	// always measures its load. Reports are stored in the group whose name is
	// Group plus ".assignkit-load". See [Stats] and
	// docs/assign/balance-by-load.md.
	MeasureLoad bool

	// HandOver configures how partitions move in a cooperative group. It is on by
	// default.
	HandOver HandOver

	// --- Offsets ---

	// Commits says whether the consumer or the application commits. The default
	// is CommitAuto.
	Commits CommitMode
	// CommitInterval is the time between automatic commits. The default is 1 s.
	CommitInterval time.Duration

	// Start is the position at which to begin reading a partition that has no
	// committed offset. The zero value is the earliest record. If a topic gains
	// a partition while the group reads the topic, the new partition starts at
	// its earliest record. The group stores each partition's start offset as a
	// commit; see "Stored starts and added partitions" in
	// docs/consume/manage-offsets.md.
	Start callbacks.Start
	// OutOfRange says where to resume when the offset to read is not in the
	// log. The default is the earliest record. With any value, the consumer
	// reports an [OffsetOutOfRange] event.
	OutOfRange OutOfRange
	// ReadUncommitted delivers the records of open and aborted transactions
	// too, as Kafka's isolation.level=read_uncommitted does. By default, only
	// committed records are read, so a partition ends at its first open
	// transaction: for FromLatest, for a start offset that is given as a time,
	// and for lag. See [ErrOpenTransaction]. Package transact refuses the
	// option. With package saramagroup, Sarama's Consumer.IsolationLevel
	// decides instead.
	ReadUncommitted bool

	// --- Handling records ---

	// Batch says when RunBatches delivers a batch.
	Batch BatchLimits

	// ReuseMessages saves CPU time for handlers that keep nothing. A message, its
	// key, its value and its headers are then valid only until the handler
	// returns, and [Message.Clone] copies one that must stay. An asynchronous
	// producer needs such a copy. An error that the handler returns may still refer
	// to its message. Under the race detector, each record is overwritten after its
	// handler has succeeded, so that tests show a mistake. Commit and Seek of a
	// message that was kept always fail.
	//
	// It works only with Run and RunBatches, and not with Workers. Memory that
	// waits for reuse is garbage to the collector, so it adds nothing to Buffer.
	//
	// A handler that allocates much saves less, because each garbage collection
	// frees that memory. Interceptors must keep nothing either. DeadLetter may
	// keep the message that it gets. Package transact refuses the option.
	ReuseMessages bool

	// Workers makes Run handle records in parallel, while keeping records with
	// the same key in order. Its value limits the handler calls that run at
	// once, across all partitions. Workers can be used only with Run and
	// [CommitAuto]. See [Parallel], [Message.Defer] and
	// docs/consume/process-in-parallel.md. If Workers is 0, each partition's
	// records are handled one at a time.
	Workers int
	// Parallel applies if Workers is set. It configures which records must stay
	// in order, and how many records may be pending.
	Parallel Parallel

	// Failure says what happens when a handler returns an error. It does not
	// apply to Poll.
	Failure FailurePolicy

	// --- Slow handlers, stalled fetches and shutdown ---

	// RevokeTimeout is how long a revoked partition's handler may take to
	// finish its record. After that, the handler's context is cancelled. If the
	// handler does not return within another second, the partition is lost. The
	// default is half of RebalanceTimeout.
	RevokeTimeout time.Duration
	// StuckAfter is how long one handler call may take, or how long records may
	// wait for a Poll. After that, the consumer reports [HandlerStuck] and is
	// not ready. The default is 5 min.
	StuckAfter time.Duration
	// StalledAfter is how long a partition's fetch may go without a response or
	// an error. After that, the consumer restarts the fetch and reports
	// [FetchRestarted]. The consumer is not ready until the fetch recovers.
	// A response may take longer, as long as its bytes keep arriving.
	// A lookup by time has its own limit of 32 s.
	// StalledAfter must be longer than Sarama's Consumer.MaxWaitTime. The
	// default is 30 s.
	StalledAfter time.Duration
	// LeaveWhenStuck ends Run with a [*StuckError] when a handler is stuck, so
	// that other members get the partitions.
	//
	// If a Poll loop holds records, the member waits for them as for a handler
	// before it leaves. Their next owner repeats them.
	LeaveWhenStuck bool
	// CloseTimeout limits the total time for shutdown, including handlers,
	// callbacks, the last commits and leaving the group. The default is 30 s.
	CloseTimeout time.Duration

	// --- Faster rebalances ---

	// Sentinel is a helper process that sends LeaveGroup if the member's
	// process dies, so that other members take over at once. Package
	// consumer/sentinel implements it. If Sentinel is nil, other members take
	// over after SessionTimeout.
	Sentinel Sentinel
	// Nudge lets members notify each other of a rebalance, instead of waiting for
	// the next heartbeat.
	Nudge Nudge

	// --- Metadata and prefetching ---

	// TopicInterval is the time between metadata refreshes, which find new
	// topics and partitions. If the coordinator rejects a request for committed
	// offsets, the consumer retries that request at the same interval. The
	// default is 10 s.
	//
	// If a refresh lists more than 500 partitions, only the leader refreshes at
	// this interval. The other members refresh when the group rebalances, and
	// otherwise every 50 s. Two changes may wait that long: a topic that only a
	// follower's ACLs show, and any change while a static leader is down.
	//
	// In a classic group, that sharing needs user data in the assignments,
	// which stops the broker from converting the group to KIP-848. So it is off
	// by default, and [ConversionRefuse] turns it on. A group that has user
	// data anyway needs no setting, as with a Start other than the earliest
	// record.
	//
	// A member always refreshes for itself if its subscription or TopicInterval
	// differs from the leader's. So do all members with eager sticky, under a
	// leader of another client, or under KIP-848 if the broker cannot match the
	// pattern.
	TopicInterval time.Duration

	// PartitionBuffer bounds the bytes that are prefetched for one partition,
	// give or take one record batch. The default is 4 MiB.
	PartitionBuffer int64
	// Buffer bounds the bytes that are prefetched for all partitions together,
	// give or take one record batch per partition. See also [ErrBatchTooLarge].
	// With Workers, half of Buffer is reserved for records that the workers
	// have not finished.
	//
	// The default is an eighth of the memory limit, and at most 256 MiB. That
	// limit is the lowest of GOMEMLIMIT and those of the process's cgroup and
	// its visible parents. On Amazon ECS, the container may not see the task's
	// limit, so set GOMEMLIMIT. The default stays 256 MiB if you raise
	// PartitionBuffer, a field of Batch, Parallel.MaxPending, or Sarama's
	// Consumer.Fetch.Default or MaxBytes. So it does with a Consumer.Fetch.Min
	// above 1 MiB. RunBatches reserves up to 16 MiB of a lowered default for
	// the copies that retries need.
	//
	// A small Buffer costs throughput over a slow link, also when paused or
	// blocked partitions fill it. It gives smaller batches, so a handler with a
	// fixed cost for each batch can be several times slower. The same holds for
	// a Sarama handler that batches what its channel has. A sink that uses
	// [Message.Defer] and a timer gets at most half of Buffer for each flush.
	Buffer int64

	// --- Monitoring ---

	Observer Observer     // receives events; may be nil
	Logger   *slog.Logger // the default is slog.Default()
	// Trace receives one JSON line per rebalance, in a single Write call. The
	// lines are the input for assignctl simulate --trace. See
	// docs/assignctl/read-history.md and [Specified]. May be nil.
	Trace io.Writer

	// --- Connections ---

	// Sarama has the settings for connections (TLS, SASL, proxy, client id,
	// rack, version, timeouts) and for fetching. The consumer copies it.
	// [SaramaError] lists which other fields are used and which are rejected.
	// If the field is nil, Sarama's defaults apply, with the newest version.
	Sarama *sarama.Config

	ownAssignors bool // the caller has set Assignors

	lowMemoryLimit int64 // the memory limit, if Buffer was unset and the limit is too low for 256 MiB
	usesLoad       bool  // an assignor uses a load signal

	extensionSlot                   // filled by extension.New
	extension     extension.Options // set for packages saramagroup and transact
	dropIn        dropInRules       // set for package saramagroup
}

// An extensionSlot carries the options of saramagroup and transact to [New].
type extensionSlot = extension.ConfigSlot

// HandOver configures how partitions move between members with only a short
// pause in processing. The leader announces a move one rebalance round before
// making it. The new owner prefetches while the old owner keeps processing.
// Close hands partitions over in the same way before the member leaves. The
// group may also contain other Kafka clients, and members that have hand-over
// turned off. See docs/operate/deploy.md.
//
// Under KIP-848, each member describes the group once for each new epoch, and
// sends more frequent requests during a move. All members' descriptions may
// together take 2 MiB. Beyond that, or if the requests fail, a member uses the
// plain protocol. It tries again after 10 minutes, or after up to 4 hours in a
// very large group.
//
// Shorter delays move a partition sooner, but do not shorten its pause.
//
// For a warm-up in a classic group, the leader postpones the move, and the next
// owner rejoins when [callbacks.OnPrepare] returns. That costs more rebalances,
// during which processing continues. If the group changes meanwhile, it can
// cost a few more moves than the minimum. OnPrepare is not called in these
// cases:
//
//   - The partition has no owner to wait for. The rest of its unit then moves
//     without a warm-up too.
//   - The old owner would break the assignor's constraints by keeping the
//     partition. It is no longer eligible, would exceed its limit, or has only
//     part of a unit.
//   - Any member is another Kafka client, has set Off, or offers an eager
//     assignor. Other members need not set OnPrepare themselves.
//   - The old owner is already revoking the partition, and the assignor chooses
//     a new destination. That happens if the next owner stops just as the
//     partition moves.
//   - The member is a classic one in a group that the broker has converted to
//     KIP-848.
//   - More than about 4,000 partitions move to one member at once. The rest
//     move without a warm-up.
type HandOver struct {
	// Off disables hand-over. Partitions then move by the plain cooperative
	// protocol.
	Off bool
	// After is the time between the announcement of a move and the rebalance
	// round that makes the move. The new owner prefetches during this time.
	// Grace is how much longer the old owner keeps processing while other
	// members join that round. The group uses the leader's values. The defaults
	// are 400 ms for After and 60 ms for Grace.
	//
	// With [GroupProtocolConsumer], After is how long the old owner keeps
	// processing once the new owner knows of the move. OnPrepare can rely on
	// having that much time. Give all members the same value.
	After, Grace time.Duration
}

// LeaveOnClose says whether a member leaves its group on shutdown. After a failure
// of OnAssign or of the assignor, a member leaves unless it is static.
type LeaveOnClose uint8

// Values of [Config.LeaveOnClose].
const (
	// LeaveByKind makes a dynamic member leave, so that its partitions move at
	// once. A static member stays and keeps its partitions for its restart, unless
	// it has drained.
	LeaveByKind LeaveOnClose = iota
	// LeaveAlways makes a static member leave too. Use it when the member will not
	// come back.
	LeaveAlways
	// LeaveNever makes even a dynamic member stay in the group. Nobody reads
	// its partitions until its session times out or the group rebalances for
	// another reason. A restarted process joins as a new member, so restarting
	// does not free the partitions sooner.
	LeaveNever
)

// CommitMode says whether the consumer or the application commits offsets.
//
// Besides the application's progress, a member commits start offsets and
// renewals. A start offset is where a partition without a commit begins to be
// read. A renewal repeats a committed offset, so that it does not expire. See
// docs/consume/manage-offsets.md. The member follows these rules:
//
//   - It never writes an offset that could skip a record of a partition that it
//     does not own.
//   - It never renews an offset that the application may have passed.
//   - Once a seek has returned, no offset that it chooses passes a record that
//     the seek delivers again.
//
// These rules do not cover the limits on that page, a recreated topic or an
// undetected truncation. Nor do they cover a seek that still waits for Workers
// or, in package transact, for its offset.
//
// Renewals keep the leader epoch and metadata. A failed renewal holds up a
// revocation for at most 2 s, and package transact may take 5 s more to abort
// it.
//
// Extra renewals repair an offset that a commit has lowered by arriving up to
// two minutes late. A successful renewal has no log line or metric. A failed
// one is logged, and never ends Run.
//
// If the last commit before a revocation takes half of the remaining time, the
// consumer warns and calls OnRevoke while the commit continues.
//
// A start offset is stored only for a partition without a commit, and
// [Consumer.Committed] omits the partition until your first commit. The first
// automatic commit removes the start offset's metadata, even if no record has
// arrived. A start offset that cannot be stored counts as a failed commit.
//
// Each member looks up all start offsets before it joins, so a record that a
// handler writes to the group's own topics is not skipped. A partition waits
// while its lookup fails.
//
// A member that starts after a partition was added must learn of that from the
// running members:
//
//   - In a classic group, it does so when it joins. With eager sticky, Sarama's
//     strategies or a leader of another client, it learns only from start
//     offsets that are already stored.
//   - Under KIP-848, it waits up to 30 s for the others to store the start
//     offsets. If a deploy widens a Pattern to an old topic, the others store
//     none, so that topic waits the full 30 s. A shutdown just after a
//     partition or topic was added can take 7 s longer.
type CommitMode uint8

// Values of [Config.Commits].
const (
	// CommitAuto makes the consumer commit at intervals and before each
	// revocation.
	CommitAuto CommitMode = iota
	// CommitManual leaves the commits of processed records to the application.
	// The consumer may still store a partition's [Config.Start].
	CommitManual
)

// OutOfRange says where to resume when the offset to read is not in the log,
// for example because retention has deleted it. If the log was truncated,
// reading resumes at the first offset where the log differs from the records
// already read. With [OutOfRangeFail], Run ends instead. See [LogTruncated].
type OutOfRange uint8

// Values of [Config.OutOfRange].
const (
	// OutOfRangeAuto is OutOfRangeEarliest, except that a [Reader] fails if
	// records that it was asked for are deleted; see [ReaderConfig.OutOfRange].
	OutOfRangeAuto     OutOfRange = iota
	OutOfRangeEarliest            // resume at the earliest record, skipping none that is left
	OutOfRangeLatest              // resume at the end of the log
	OutOfRangeFail                // end Run with an error
)

// policy returns what the fetcher does for o.
func (o OutOfRange) policy() fetch.OutOfRange {
	switch o {
	case OutOfRangeLatest:
		return fetch.Latest
	case OutOfRangeFail:
		return fetch.Fail
	default:
		return fetch.Earliest
	}
}
