package coordinator

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

// Config holds a coordinator's settings. The zero value is valid.
type Config struct {
	// SessionMin and SessionMax bound the session timeouts that members may
	// request. They default to 6 s and 30 min.
	SessionMin, SessionMax time.Duration
	// InitialDelay is how long the first rebalance of an empty group waits for
	// more members (group.initial.rebalance.delay.ms). 0 means no delay.
	InitialDelay time.Duration
	// MaxSize is the maximum number of members in a group; 0 means no limit.
	MaxSize int
	// AskRestartedLeader makes a stable group ask its restarted static leader
	// for an assignment and ignore the result, as Redpanda does.
	AskRestartedLeader bool
	// KeepsTimeouts makes a member's first session and rebalance timeouts
	// final, as before Kafka 3.3.2.
	KeepsTimeouts bool
}

// A Phase indicates whether the machine is the active coordinator.
type Phase uint8

// The phases of a machine.
const (
	Down       Phase = iota // another broker is the coordinator
	CatchingUp              // reading the log
	Ready                   // serving
)

func (p Phase) String() string { return [...]string{"down", "catching up", "ready"}[p] }

// A State is the state of one group.
type State uint8

// The states of a group. Kafka's Dead state is not needed, because a deleted
// group is forgotten at once.
const (
	Empty      State = iota // the group has no members, but may have committed offsets
	Preparing               // waiting until all members have joined or the rebalance times out
	Completing              // JoinGroup responses were sent; waiting for the leader's assignment
	Stable                  // every member has its assignment or can fetch it
)

func (s State) String() string {
	if int(s) < len(stateNames) {
		return stateNames[s]
	}
	return fmt.Sprintf("state %d", uint8(s))
}

var stateNames = [...]string{"empty", "preparing", "completing", "stable"}

// Time is monotonic time since an origin that the event loop chooses.
type Time = time.Duration

// An Input is an event for [Machine.Step]. All input types follow.
type Input interface{ input() }

// Received is a client's request. The event loop chooses a unique, nonzero ID,
// which the reply repeats.
type Received struct {
	ID      uint64
	Request wire.Request
}

// Elected makes the machine the coordinator. Epoch must exceed that of all
// earlier coordinators. Requests get [wire.CoordinatorLoading] until the
// [Replayed] input arrives.
type Elected struct{ Epoch int }

// Replayed delivers all records of the group log, oldest first.
type Replayed struct{ Records []Record }

// Resigned reports that another broker is the coordinator. Pending requests get
// [wire.NotCoordinator].
type Resigned struct{}

// Metadata sets each topic's partition count. The machine deletes the offsets
// of partitions that do not exist, and rejects their commits. Before the first
// Metadata, it accepts every partition.
type Metadata struct{ Partitions map[string]int32 }

// Delete removes a group and its offsets, unless it has members.
type Delete struct{ Group string }

// Tick is the input to use when only the time has changed.
type Tick struct{}

func (Received) input() {}
func (Elected) input()  {}
func (Replayed) input() {}
func (Resigned) input() {}
func (Metadata) input() {}
func (Delete) input()   {}
func (Tick) input()     {}

// Never is a time that is never reached.
const Never Time = 1<<63 - 1

// An Output lists the actions of one step. Apply them in field order.
type Output struct {
	// Append must be written durably to the log before any reply is sent.
	Append []Record
	// Replies holds responses to this step's request or to earlier requests.
	// Each request gets at most one response. A JoinGroup or SyncGroup request
	// that a newer request has replaced gets no response.
	Replies []Reply
	// Wake is the time at which to call Step if no input arrives, or [Never].
	Wake Time
}

// A Reply answers the request that was received with this ID.
type Reply struct {
	ID   uint64
	Body wire.Reply
}

// A Machine coordinates the groups of one log. It is not safe for concurrent
// use.
type Machine struct {
	cfg    Config
	phase  Phase
	epoch  int
	ids    int // number of member ids issued in this epoch
	groups map[string]*group
	topics map[string]int32 // partition counts; nil before the first Metadata

	now Time
	out Output
}

// New returns a machine in phase [Down].
func New(cfg Config) *Machine {
	cfg.SessionMin = cmp.Or(cfg.SessionMin, 6*time.Second)
	cfg.SessionMax = cmp.Or(cfg.SessionMax, 30*time.Minute)
	return &Machine{cfg: cfg, groups: map[string]*group{}}
}

// Phase returns the machine's phase.
func (m *Machine) Phase() Phase { return m.phase }

// Step applies an input at time now, and returns the actions to take. It
// handles expired timeouts first.
func (m *Machine) Step(now Time, in Input) Output {
	m.now, m.out = max(m.now, now), Output{}
	m.expire()

	switch in := in.(type) {
	case Elected:
		m.becomeCatchingUp(in.Epoch)
	case Replayed:
		m.becomeReady(in.Records)
	case Resigned:
		m.becomeDown()
	case Received:
		m.receive(in.ID, in.Request)
	case Metadata:
		m.topics = in.Partitions
		m.forgetOffsets()
	case Delete:
		m.delete(in.Group)
	case Tick:
	default:
		panic(fmt.Sprintf("coordinator: input %T", in))
	}

	m.out.Wake = m.wake()
	return m.out
}

func (m *Machine) becomeDown() {
	for _, g := range m.sorted() {
		for _, x := range g.members {
			m.answerJoin(x, wire.JoinReply{Code: wire.NotCoordinator, MemberID: x.id})
			m.answerSync(x, wire.SyncReply{Code: wire.NotCoordinator})
		}
	}

	m.phase, m.groups = Down, map[string]*group{}
}

func (m *Machine) becomeCatchingUp(epoch int) {
	if epoch <= m.epoch {
		panic(fmt.Sprintf("coordinator: elected with epoch %d after %d", epoch, m.epoch))
	}

	m.phase = CatchingUp
	m.epoch = epoch
	m.ids = 0
	m.groups = map[string]*group{}
}

func (m *Machine) becomeReady(records []Record) {
	if m.phase != CatchingUp {
		return // the broker lost the coordinator role while it read the log
	}

	m.phase = Ready
	m.replay(records)
	m.forgetOffsets()
}

func (m *Machine) reply(id uint64, body wire.Reply) {
	m.out.Replies = append(m.out.Replies, Reply{ID: id, Body: body})
}

// receive dispatches a request, if this is the coordinator.
func (m *Machine) receive(id uint64, request wire.Request) {
	refusal := wire.None
	switch m.phase {
	case Down:
		refusal = wire.NotCoordinator
	case CatchingUp:
		refusal = wire.CoordinatorLoading
	}

	// A join or sync may have to wait for other members, so its handler sends
	// the response. The other handlers return theirs, with the refusal if there
	// is one.
	switch r := request.(type) {
	case wire.Join:
		if refusal != wire.None {
			m.reply(id, wire.JoinReply{Code: refusal, MemberID: r.MemberID})
			return
		}
		m.join(id, &r)
	case wire.Sync:
		if refusal != wire.None {
			m.reply(id, wire.SyncReply{Code: refusal})
			return
		}
		m.sync(id, &r)
	case wire.Heartbeat:
		code := m.heartbeat(&r, refusal)
		m.reply(id, wire.HeartbeatReply{Code: code})
	case wire.Leave:
		code := m.leave(&r, refusal)
		m.reply(id, wire.LeaveReply{Code: code})
	case wire.Commit:
		response := m.commit(&r, refusal)
		m.reply(id, response)
	case wire.Fetch:
		m.reply(id, m.fetch(&r, refusal))
	default:
		panic(fmt.Sprintf("coordinator: request %T", request))
	}
}

// group returns the named group, and creates it if necessary.
func (m *Machine) group(name string) *group {
	g := m.groups[name]
	if g == nil {
		g = &group{name: name, state: Empty, offsets: map[strategy.TopicPartition]wire.Offset{}}
		m.groups[name] = g
	}
	return g
}

// lookup returns the named group, or a temporary empty one.
func (m *Machine) lookup(name string) *group {
	if g := m.groups[name]; g != nil {
		return g
	}
	return &group{name: name, state: Empty}
}

// delete removes a group that has no members, along with its pending member
// ids.
func (m *Machine) delete(name string) {
	g := m.groups[name]
	if m.phase != Ready || g == nil || g.state != Empty {
		return
	}

	delete(m.groups, name)
	m.out.Append = append(m.out.Append, GroupRecord{Group: name, Deleted: true})
}

func (m *Machine) sorted() []*group {
	if len(m.groups) == 1 {
		for _, g := range m.groups {
			return []*group{g}
		}
	}

	list := slices.Collect(maps.Values(m.groups))
	slices.SortFunc(list, func(a, b *group) int { return cmp.Compare(a.name, b.name) })
	return list
}

// newID returns a member id. The epoch keeps it unique across failovers.
func (m *Machine) newID(client string) string {
	m.ids++
	return fmt.Sprintf("%s-%d.%d", client, m.epoch, m.ids)
}
