package main

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/assignkit/assignkit/internal/stats"
)

const (
	workerCount   = 64
	handlerTime   = 10 * time.Millisecond
	workerBacklog = 100_000 // records per partition
	rateTime      = 4 * time.Second
)

// A Pool holds the additional results of a run with a worker pool.
type Pool struct {
	Rate       float64 `json:"rate"`       // records per second that one member handles
	Ideal      float64 `json:"ideal"`      // handler calls per second without Kafka
	Bound      float64 `json:"bound"`      // highest rate that workers and key order allow
	Disordered int     `json:"disordered"` // records out of key order
}

// workers returns a scenario in which one member processes a backlog with
// Zipf-distributed keys, and then hands a partition to a second member.
func workers(name, title string, exponent float64) scenario {
	adapt := func(s settings) settings {
		s.Partitions = 2
		s.backlog = workerBacklog
		s.keys = newKeySpace(exponent)
		return s
	}
	return scenario{
		name: name, title: fmt.Sprintf("%d workers on a backlog with %s, then a join", workerCount, title),
		play: playWorkers, adapt: adapt, pool: true,
	}
}

// playWorkers measures one member's rate on a backlog, and then lets a second
// member join.
func playWorkers(group *stage, run int) error {
	var over atomic.Bool
	defer over.Store(true) // process the rest of the backlog without sleeping
	group.app.work = func() {
		if !over.Load() {
			time.Sleep(handlerTime)
		}
	}

	backlog := group.settings.backlog
	written := func() bool { return group.producer.fewest() >= backlog }
	if err := group.until("the backlog is written", written); err != nil {
		return err
	}

	// Measure the ideal rate before a member competes for the CPU.
	group.pool = &Pool{Ideal: idealRate(group.app.work)}
	if err := group.start("a"); err != nil {
		return err
	}
	if err := group.ready(run); err != nil {
		return err
	}

	began := time.Now()
	before := group.journal.delivered()
	if err := group.sleep(rateTime); err != nil {
		return err
	}
	handled := group.journal.deliveredSince(before)
	if len(handled) == 0 {
		return errors.New("no record was handled while the rate was measured")
	}
	group.pool.Rate = float64(len(handled)) / time.Since(began).Seconds()

	// Each key's records run in order, so a frequent key can leave workers
	// idle.
	group.pool.Bound = group.pool.Ideal * min(1, group.settings.keys.parallelism(handled)/workerCount)

	// The join counts only if every partition has a backlog throughout.
	if err := group.watch(func() error { return group.start("b") }); err != nil {
		return err
	}
	if slices.Max(group.journal.positions()) >= backlog {
		return errors.New("the backlog ran out before the group had settled")
	}
	return nil
}

// idealRate returns how many calls a second the workers make without Kafka.
func idealRate(work func()) float64 {
	const calls = 200
	var all sync.WaitGroup
	began := time.Now()
	for range workerCount {
		all.Go(func() {
			for range calls {
				work()
			}
		})
	}
	all.Wait()
	return workerCount * calls / time.Since(began).Seconds()
}

func ofRate(r *Run) float64  { return r.Pool.Rate }
func ofShare(r *Run) float64 { return r.Pool.Rate / r.Pool.Bound }
func disordered(r *Run) int  { return r.Pool.Disordered }

// poolHead holds the column headings for poolCells.
var poolHead = []string{"out of key order", "records/s", "share of bound"}

func (r *Row) poolCells() []string {
	return []string{
		strconv.Itoa(r.sum(disordered)),
		fmt.Sprintf("%.0f", stats.Median(r.each(ofRate))), fmt.Sprintf("%.2f", stats.Median(r.each(ofShare))),
	}
}
