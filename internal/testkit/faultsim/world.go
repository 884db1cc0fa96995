package faultsim

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/assignkit/assignkit/internal/eventqueue"
	"github.com/assignkit/assignkit/internal/group/coordinator"
	"github.com/assignkit/assignkit/internal/host/round"
	"github.com/assignkit/assignkit/internal/testkit/consumergroup"
	"github.com/assignkit/assignkit/strategy"
)

// Options configures a [World].
type Options struct {
	Seed   uint64
	Jitter time.Duration // the maximum latency of a message beyond minDelay
	// Strict means that no faults are injected, so two members must never
	// process the same partition at once.
	Strict  bool
	Lies    bool // members send false hand-over hints until the faults end
	Faulty  Faulty
	Idle    bool // applications act only on script commands
	Verbose bool // keep the log of everything but heartbeats

	// Consumer, if set, selects the consumer protocol. The value names a Kafka
	// version and a server-side assignor, such as "4.3,sticky".
	Consumer string
}

// A World holds a simulated cluster, its clients and a clock. Time advances
// only in Run.
type World struct {
	opts    Options
	now     time.Duration
	rng     *rand.Rand
	events  eventqueue.Queue
	steps   int
	topics  map[string]topic
	sorted  []consumergroup.Topic // the cached result of the counts method
	made    int                   // the number of topics created
	brokers []*broker
	log     []coordinator.Record // the group's durable log
	sources []source             // the sender of the request that wrote each log record
	source  source               // the sender of the current request
	leader  int                  // the coordinator's broker id, or -1
	epoch   int
	procs   []*Process // all processes, including dead ones, in start order
	pending map[uint64]origin
	ids     uint64

	blocked  []rule // matching requests are delayed until Unblock
	losing   []rule // the next matching response is lost, and its connection breaks
	holding  []rule // the next matching request is handled at Unblock, even if its connection has broken
	held     []func()
	killIn   coordinator.State
	lying    bool
	killNext bool // kill the coordinator when the group next enters state killIn

	restsUntil time.Duration // the end of the last rest that a false hint has caused

	lines     []string                             // the lines logged since the last call of Lines
	owners    map[strategy.TopicPartition]*Process // reused by checkOwners
	leaving   map[*Process]time.Duration           // when each shutdown began
	offsets   offsetChecker
	announced announcements
	faults    []error

	assignorRNG *rand.Rand
	decided     *round.Decision // by the latest round
	user        *userAssignor   // the assignor of that round, or nil if it is built in

	group *consumergroup.Group // nil under the classic protocol
	// misled means that a member may not know that its partitions have moved.
	// It is set once a coordinator is deposed, or handles a heartbeat from a
	// broken connection.
	misled bool
}

const (
	minDelay    = time.Millisecond // the minimum latency of a message
	brokerCount = 3
)

// NewWorld returns a world with a coordinator and without clients.
func NewWorld(opts Options) *World {
	w := &World{opts: opts, rng: rand.New(rand.NewPCG(opts.Seed, 1)), topics: map[string]topic{},
		pending: map[uint64]origin{}, leader: -1, lying: opts.Lies}
	if version, assignor, ok := strings.Cut(opts.Consumer, ","); ok {
		w.group = consumergroup.New(consumergroup.Config{
			Kafka40: version == "4.0", Assignor: assignor, AssignmentInterval: assignmentInterval,
			SessionTimeout: sessionTimeout, HeartbeatInterval: heartbeatInterval,
			Now: w.Now, Topics: func() []consumergroup.Topic { return w.sorted }, Logf: w.note,
		})
	}
	w.offsets.last = map[strategy.TopicPartition]stored{}
	w.offsets.overwritten = map[strategy.TopicPartition]bool{}
	w.assignorRNG = rand.New(rand.NewPCG(opts.Seed, 3))
	w.owners = map[strategy.TopicPartition]*Process{}
	w.leaving = map[*Process]time.Duration{}
	for i := range brokerCount {
		w.brokers = append(w.brokers, newBroker(w, i))
	}
	w.elect(0, 0)
	return w
}

// at schedules a function for time t, or for now if t has passed.
func (w *World) at(t time.Duration, do func()) { w.events.Push(max(t, w.now), do) }

// maxSteps limits the number of events in a simulation, to catch endless loops.
const maxSteps = 200_000

// Run advances to the given time, or until an invariant is violated.
func (w *World) Run(until time.Duration) {
	for w.events.Due(until) && len(w.faults) == 0 {
		at, do := w.events.Pop()
		w.now = at
		do()
		w.steps++
		if w.steps > maxSteps {
			w.fault("a loop: %d events in %v", w.steps, w.now)
			return
		}
		w.checkInvariants()
	}
	if len(w.faults) == 0 {
		w.now = max(w.now, until)
	}
}

// Now returns the simulated time.
func (w *World) Now() time.Duration { return w.now }

// Faults returns the invariant violations found so far.
func (w *World) Faults() []error { return w.faults }

func (w *World) fault(format string, args ...any) {
	err := fmt.Errorf("at %v: "+format, append([]any{w.now}, args...)...)
	w.faults = append(w.faults, err)
	w.note("FAULT %v", err)
}

// note adds a line to the log in verbose mode.
func (w *World) note(format string, args ...any) {
	if w.opts.Verbose {
		w.lines = append(w.lines, fmt.Sprintf("%6d ms  ", w.now.Milliseconds())+fmt.Sprintf(format, args...))
	}
}

// Lines returns the lines logged since its last call.
func (w *World) Lines() []string {
	lines := w.lines
	w.lines = nil
	return lines
}

// delay returns a random message latency.
func (w *World) delay() time.Duration {
	if w.opts.Jitter == 0 {
		return minDelay
	}
	return minDelay + time.Duration(w.rng.Int64N(int64(w.opts.Jitter)))
}

// coordinator returns the current coordinator's state machine, or nil.
func (w *World) coordinator() *coordinator.Machine {
	if w.leader < 0 {
		return nil
	}
	return w.brokers[w.leader].machine
}
