package pool

import (
	"container/heap"
	"math/rand/v2"
	"time"

	"github.com/assignkit/assignkit/consumer/internal/wait"
)

const (
	// outageFailures is how many records must fail in a row to suspend a queue,
	// and ownFailures how many of them must be its own.
	outageFailures, ownFailures = 16, 4
	// probesPerRound is how many calls all suspended queues get in each round.
	probesPerRound        = 4
	firstRound, lastRound = 50 * time.Millisecond, time.Second
)

// An outage limits the calls of queues whose records all fail.
//
// Only a record's first failure counts. A record that is retried holds its key,
// so a few bad keys never look like an outage. A queue is suspended by failures
// of its own, so one whose calls succeed is never slowed by others.
type outage struct {
	failures  int // records of all queues that failed since the last success
	suspended []*Queue
	probes    int // probe calls left in this round
	round     int
	timer     *time.Timer // begins the next round; nil while this one has probes
}

// noteFailure counts a record that will be retried.
func (q *Queue) noteFailure(t *task) {
	if t.failed {
		return
	}
	o := &q.pool.outage
	t.failed = true
	q.failures++
	o.failures++
	if q.suspended || q.failures < ownFailures || max(q.failures, o.failures) < outageFailures {
		return
	}
	q.suspended, o.suspended = true, append(o.suspended, q)
	if len(o.suspended) == 1 {
		q.opts.Probing(true)
		q.pool.scheduleProbes()
	}
}

// noteSuccess ends the outage if the queue was suspended. Queues that still fail
// are soon suspended again.
func (q *Queue) noteSuccess() {
	o := &q.pool.outage
	if q.failures, o.failures = 0, 0; !q.suspended {
		return
	}
	for _, other := range o.suspended {
		other.suspended, other.failures = false, 0
	}
	if o.timer != nil {
		o.timer.Stop()
	}
	*o = outage{}
	q.opts.Probing(false)
}

func (p *Pool) scheduleProbes() {
	o := &p.outage
	o.round++
	var timer *time.Timer
	timer = time.AfterFunc(wait.Backoff(firstRound, lastRound, o.round), func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		if o.timer == timer { // else the outage has ended
			o.timer, o.probes = nil, probesPerRound
			p.wake()
		}
	})
	o.timer = timer
}

func (q *Queue) awaitsProbe() bool {
	return q.suspended && q.pool.outage.probes == 0 && len(q.rejected) == 0
}

// takeProbe takes turns between the oldest record and a random one that has not
// failed, which gets past a run of bad records. A single worker keeps to offset
// order, on which the application may rely.
func (q *Queue) takeProbe() *task {
	p, chosen := q.pool, 0
	if p.outage.probes--; p.outage.probes == 0 {
		p.scheduleProbes()
	}
	if q.probeUntried = !q.probeUntried; q.probeUntried {
		untried := 0
		for i, t := range q.ready {
			if t.failed || t.Offset >= q.barrier {
				continue
			}
			if untried++; untried == 1 || p.size == 1 && t.Offset < q.ready[chosen].Offset ||
				p.size > 1 && rand.N(untried) == 0 {
				chosen = i
			}
		}
	}
	return heap.Remove(&q.ready, chosen).(*task)
}
