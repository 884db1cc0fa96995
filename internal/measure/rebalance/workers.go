package main

import (
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	workerCount   = 64
	handlerTime   = 10 * time.Millisecond
	workerBacklog = 100_000 // records per partition
	rateTime      = 4 * time.Second
)

// backlogSettings selects a backlog on two partitions. Its keys follow Zipf's
// law with the given exponent.
func backlogSettings(exponent float64) func(*settings) {
	return func(s *settings) {
		s.partitions = 2
		s.backlog = workerBacklog
		s.keys = newKeySpace(exponent)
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
	ideal := idealRate(group.app.work)
	if err := group.form(run, "a"); err != nil {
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
	group.result.rate = float64(len(handled)) / time.Since(began).Seconds()

	// Each key's records run in order, so a frequent key can leave workers
	// idle.
	group.result.bound = ideal * min(1, group.settings.keys.parallelism(handled)/workerCount)

	// The join counts only if every partition has a backlog throughout.
	if err := group.watch(func() error { return group.start("b") }); err != nil {
		return err
	}
	isLast := func(d delivery) bool { return d.offset+1 >= backlog }
	if slices.ContainsFunc(group.journal.deliveredSince(0), isLast) {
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
