package pool

import (
	"math/rand/v2"
	"time"

	"github.com/assignkit/assignkit/internal/wait"
)

const (
	// A queue is suspended after a run of consecutive failures. outageFailures
	// is the required number of failed records in the whole pool, and
	// ownFailures is how many of them must belong to that queue.
	outageFailures, ownFailures = 16, 4
	// probesPerRound is how many handler calls test for recovery in each
	// backoff round. All suspended queues share these calls.
	probesPerRound        = 4
	firstRound, lastRound = 50 * time.Millisecond, time.Second
)

// An outage throttles handler calls for queues in which every record fails.
//
// Only a record's first failure counts. A record that is being retried blocks
// later records with its key, so a few bad keys never look like an outage. A
// queue is suspended only if its own records fail, so failing queues never
// suspend a healthy queue.
type outage struct {
	failures  int // records of all queues that failed since the last success
	suspended []*Queue
	probes    int // how many more calls may test for recovery in this backoff round
	round     int
	timer     *time.Timer // starts the next round; nil while the current round has probe calls left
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
		q.reportProbing(true)
		q.pool.scheduleProbes()
	}
}

// noteSuccess records a successful call. If the queue was suspended, the outage
// ends for all queues. Queues that still fail are soon suspended again.
func (q *Queue) noteSuccess() {
	o := &q.pool.outage
	q.failures, o.failures = 0, 0
	if !q.suspended {
		return
	}

	for _, other := range o.suspended {
		other.suspended, other.failures = false, 0
	}
	if o.timer != nil {
		o.timer.Stop()
	}

	*o = outage{}
	q.reportProbing(false)
}

// reportProbing queues a call of Options.Probing. That runs the application's
// logger, which must hold up neither the workers nor an acknowledgement.
func (q *Queue) reportProbing(probing bool) {
	p := q.pool
	p.reports = append(p.reports, func() { q.opts.Probing(probing) })
	if len(p.reports) == 1 {
		go p.report()
	}
}

func (p *Pool) report() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for len(p.reports) > 0 {
		p.unlocked(p.reports[0])
		p.reports = p.reports[1:]
	}
}

func (p *Pool) scheduleProbes() {
	o := &p.outage
	o.round++
	var timer *time.Timer
	timer = time.AfterFunc(wait.Backoff(firstRound, lastRound, o.round), func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		if o.timer == timer { // ignore the timer of an outage that has ended
			o.timer, o.probes = nil, probesPerRound
			p.wake()
		}
	})
	o.timer = timer
}

func (q *Queue) awaitsProbe() bool {
	return q.suspended && q.pool.outage.probes == 0 && len(q.rejected) == 0
}

// takeProbe picks the record with which a suspended queue tests for recovery.
// It alternates between the oldest record and a random record that has not
// failed, to get past consecutive bad records. A pool with one worker picks in
// offset order instead of randomly, because the application may rely on that
// order.
func (q *Queue) takeProbe() *task {
	p, chosen := q.pool, 0
	p.outage.probes--
	if p.outage.probes == 0 {
		p.scheduleProbes()
	}

	q.probeUntried = !q.probeUntried
	if q.probeUntried {
		untried := 0
		for i, t := range q.ready {
			if t.failed || t.Offset >= q.barrier {
				continue
			}
			untried++
			if untried == 1 || p.size > 1 && rand.N(untried) == 0 {
				chosen = i
			}
		}
	}
	return q.ready.remove(chosen)
}
