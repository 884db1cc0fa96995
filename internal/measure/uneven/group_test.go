//go:build e2e

package uneven

import (
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/assignkit/assignkit/consumer"
)

// A group is the state of one run.
type group struct {
	scenario
	load     workload
	brokers  []string
	topic    string    // also the group's name
	members  []*member // only the run's own goroutine uses the slice
	scaler   scaler    // the same holds for this
	running  sync.WaitGroup
	draining chan struct{} // once this is closed, handlers no longer sleep

	mu         sync.Mutex
	began      time.Time
	measuring  bool
	changed    time.Time // when a partition last got an owner
	leader     *member
	byID       map[string]*member
	logs       [partitions]partitionLog
	downstream limit
	timeline   strings.Builder
	result     result
	err        error
}

type member struct {
	number   int
	limit    limit
	consumer *consumer.Consumer // nil with franz-go and saramagroup
	stop     func()             // begins the shutdown
	left     bool
	fault    fault   // of its image
	cpu      float64 // seconds since the autoscaler last looked
}

type partitionLog struct {
	number  int // the number by which the workload refers to this partition
	owner   *member
	records []record // by offset
	lag     int
	warmAt  float64 // when the owner's caches are warm
}

type record struct {
	cost, produced, finished float64 // a delayed record counts as produced when it is due
	handled                  bool
}

// now returns the seconds since the first record.
func (g *group) now() float64 { return time.Since(g.began).Seconds() }

// fail keeps the run's first error. It ignores nil.
func (g *group) fail(err error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.err == nil {
		g.err = err
	}
}

func (g *group) join(count int, f fault) error {
	start := g.startConsumer
	if g.setup.franz {
		start = g.startFranz
	}
	for range count {
		m := &member{number: len(g.members), limit: make(limit, g.mode.parallel), fault: f}
		if err := start(m); err != nil {
			return err
		}
		g.members = append(g.members, m)
	}
	return nil
}

func (g *group) apply(c change) error {
	g.mu.Lock()
	leader := g.leader
	g.mu.Unlock()
	for _, m := range g.members {
		if slices.Contains(c.leave, m.number) || c.leaderLeaves && m == leader || c.undo && m.fault != "" {
			m.left = true
			m.stop()
		}
	}
	return g.join(c.join, c.fault)
}

func (g *group) close() {
	for _, m := range g.members {
		m.stop()
	}
	g.running.Wait()
}

func (g *group) elected(m *member) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.leader = m
}

func (g *group) assigned(m *member, added []int32) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, p := range added {
		l := &g.logs[p]
		if g.measuring && l.owner != m {
			g.result.moves++
			l.warmAt = g.now() + coldTime
			g.tracef("move partition %d (work %.2f, lag %d) from member %d to %d",
				p, g.load.work(g.now(), l.number), l.lag, l.owner.number, m.number)
		}
		l.owner, g.changed = m, time.Now()
	}
}

// settle waits for the first assignment to be complete, and starts the clock.
func (g *group) settle() error {
	for deadline := time.Now().Add(2 * time.Minute); time.Now().Before(deadline); time.Sleep(tick) {
		if g.beginIfSettled() {
			return nil
		}
	}
	return errors.New("the group did not settle within 2 minutes")
}

func (g *group) beginIfSettled() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	owned := make([][]int, len(g.members))
	for p, l := range g.logs {
		if l.owner == nil {
			return false
		}
		owned[l.owner.number] = append(owned[l.owner.number], p)
	}
	quiet := time.Second
	for _, list := range owned {
		if len(list) < partitions/len(g.members) {
			quiet = 20 * time.Second // the assignor may tolerate uneven counts
		}
	}
	if time.Since(g.changed) < quiet {
		return false
	}
	for number, p := range slices.Concat(owned...) {
		g.logs[p].number = number
	}
	g.began, g.measuring = time.Now(), true
	return true
}

// drain lets the members finish the remaining records without sleeping. Records
// that are never handled count as lost.
func (g *group) drain() {
	close(g.draining)
	for deadline := time.Now().Add(3 * time.Minute); ; time.Sleep(tick) {
		g.mu.Lock()
		lag := 0
		for _, l := range g.logs {
			lag += l.lag
		}
		g.result.lost = lag
		g.mu.Unlock()
		if lag == 0 || time.Now().After(deadline) {
			return
		}
	}
}
