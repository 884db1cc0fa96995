package coordinator

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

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
	cfg.setDefaults()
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
	return fmt.Sprintf("%s-%s%d.%d", client, m.cfg.Node, m.epoch, m.ids)
}
