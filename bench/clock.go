package bench

import (
	"math"
	"slices"
	"time"

	"github.com/assignkit/assignkit/internal/eventqueue"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// window is how long a rebalance waits for members to rejoin. Members notice a
// rebalance at their next heartbeat. All changes within the window share one
// rebalance.
const window = 3 * time.Second

// A clock schedules members' joins and leaves in simulated time. All changes
// within one rebalance window become one event of a scenario.
type clock struct {
	now   time.Duration
	queue eventqueue.Queue

	since     time.Duration // the time of the first pending change
	pending   simulation.Change
	restarted []string // static members that restarted within their session timeout
	open      bool     // a rebalance window is open

	events []simulation.Event
	times  []time.Duration // the time of each event
}

// after schedules an action for when the given simulated time has passed.
func (c *clock) after(d time.Duration, do func()) { c.queue.Push(c.now+max(0, d), do) }

// run advances the simulated time until all scheduled actions have run.
func (c *clock) run() {
	for c.queue.Due(math.MaxInt64) {
		due, action := c.queue.Pop()

		// An action after the window's end belongs to the next rebalance.
		if c.open && due > c.since+window {
			c.flush()
		}

		c.now = due
		action()
	}
	c.flush()
}

// begin opens a rebalance window, unless a window is already open.
func (c *clock) begin() {
	if !c.open {
		c.open = true
		c.since = c.now
	}
}

// flush turns the pending changes into events.
func (c *clock) flush() {
	if len(c.restarted) > 0 {
		c.emit(simulation.Restart{Members: c.restarted})
	}
	if p := &c.pending; len(p.Leave)+len(p.Set)+len(p.Join) > 0 || p.Topics != nil {
		c.emit(*p)
	}

	c.open = false
	c.pending = simulation.Change{}
	c.restarted = nil
}

// emit records an event at the time when the current window opened.
func (c *clock) emit(e simulation.Event) {
	c.events = append(c.events, e)
	c.times = append(c.times, c.since)
}

func (c *clock) join(started pod) {
	c.begin()
	c.pending.Join = append(c.pending.Join, started...)
}

// leave records that a pod's members shut down in order.
func (c *clock) leave(stopped pod) {
	before := len(c.pending.Leave)
	c.expire(stopped)
	c.pending.Stop = append(c.pending.Stop, c.pending.Leave[before:]...)
}

// expire records that a pod's members are gone. If they joined in the same
// rebalance window, neither change is recorded.
func (c *clock) expire(stopped pod) {
	joined := slices.IndexFunc(c.pending.Join, func(m strategy.Member) bool { return m.ID == stopped.id() })
	if joined >= 0 {
		c.pending.Join = slices.Delete(c.pending.Join, joined, joined+len(stopped))
		return
	}

	c.begin()
	for i := range stopped {
		c.pending.Leave = append(c.pending.Leave, stopped[i].ID)
	}
}

// returned records that a static pod restarted within its session timeout,
// which causes no rebalance.
func (c *clock) returned(started pod) {
	c.begin()
	for i := range started {
		c.restarted = append(c.restarted, started[i].ID)
	}
}

// setTopics replaces the group's topics.
func (c *clock) setTopics(topics []strategy.Topic) {
	c.begin()
	c.pending.Topics = topics
}

// sequence returns the recorded events, with start as the initial group.
func (c *clock) sequence(start strategy.Group) *Sequence {
	return &Sequence{Scenario: &simulation.Scenario{Group: start, Events: c.events}, At: c.times}
}
