package meter

import (
	"math"
	"sync"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/testkit/tune"
)

// A member handles one record at a time. Its fields may change between calls of
// run.
type member struct {
	*Meter
	partitions []*partition
	slot       chan struct{}
	done       chan struct{}
	running    sync.WaitGroup

	mu         sync.Mutex
	slowness   float64
	stallUntil time.Time
}

type partition struct {
	account  *Account
	rate     float64 // records per second
	cost     time.Duration
	fails    bool
	paused   bool
	arrived  float64
	end      int64
	position int64
	records  chan struct{}
}

// withMember runs a test on a member at 60 %, which has run for a minute.
func withMember(t *testing.T, test func(t *testing.T, m *member)) {
	t.Helper()
	tune.Bubble(t, func(t *testing.T) {
		m := &member{Meter: New(Options{}), slot: make(chan struct{}, 1), done: make(chan struct{}), slowness: 1}
		defer m.running.Wait()
		defer close(m.done)
		for range 4 {
			m.add(15, 10*time.Millisecond)
		}
		m.run(60)
		test(t, m)
	})
}

func (m *member) add(rate float64, cost time.Duration) *partition {
	p := &partition{account: m.NewAccount(), rate: rate, cost: cost, records: make(chan struct{}, 1<<20)}
	m.partitions = append(m.partitions, p)
	watch := p.account.Stopwatch()
	stagger := time.Duration(len(m.partitions)) * 100 * time.Microsecond // gives the calls a fixed order
	m.running.Go(func() {
		for {
			idle := len(p.records) == 0
			select {
			case <-p.records:
			case <-m.done:
				return
			}
			if idle {
				time.Sleep(stagger)
			}
			watch.Start()
			m.handle(p)
			watch.Stop(1)
		}
	})
	return p
}

func (m *member) handle(p *partition) {
	m.slot <- struct{}{}
	defer func() { <-m.slot }()
	m.mu.Lock()
	took := max(0, time.Until(m.stallUntil)) + time.Duration(m.slowness*float64(p.cost))
	m.mu.Unlock()
	time.Sleep(took)
	m.mu.Lock()
	defer m.mu.Unlock()
	p.position++
	if p.fails {
		p.account.Failed()
	}
}

func (m *member) change(f func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	f()
}

func (p *partition) produce(records int) {
	for range records {
		p.end++
		if !p.paused {
			p.records <- struct{}{}
		}
	}
}

// totals sums up a member's results.
type totals struct {
	Result               // of the first partition
	utilisation, backlog float64
}

// run returns the last totals, and the largest backlog, of some seconds.
func (m *member) run(seconds int) (last totals, largest float64) {
	for range seconds {
		for range 10 {
			for _, p := range m.partitions {
				p.arrived += p.rate / 10
				p.produce(int(p.arrived))
				p.arrived -= math.Floor(p.arrived)
			}
			time.Sleep(100*time.Millisecond + time.Microsecond)
		}
		var readings []Reading
		m.change(func() {
			for _, p := range m.partitions {
				readings = append(readings,
					Reading{Account: p.account, End: p.end, Lag: p.end - p.position, Paused: p.paused})
			}
		})
		results := m.Update(readings)
		last = totals{Result: results[0]}
		for _, r := range results {
			last.utilisation += r.Work() / r.Member().Speed
			last.backlog += r.Backlog()
		}
		largest = max(largest, last.backlog)
	}
	return last, largest
}

func expectNear(t *testing.T, what string, got, want float64) {
	t.Helper()
	if math.Abs(got-want) > 0.1*want {
		t.Errorf("%s is %.3g, want %.3g", what, got, want)
	}
}
