package strategytest

import (
	"context"
	"slices"
	"sync"

	"github.com/assignkit/assignkit/strategy"
)

// checkState runs two assignor instances over all test groups in opposite
// orders and compares the results. It also checks that later calls did not
// modify earlier results.
func checkState(c *checker) {
	type given struct {
		group            testGroup
		answer, snapshot strategy.Assignment
	}

	// Keep each assignment as it was returned, and a copy that the assignor
	// cannot reach.
	var all []given
	forward, ok := c.another()
	if !ok {
		return
	}
	for _, group := range c.groups {
		if _, ok := c.answer(group); !ok {
			continue
		}
		got := c.assign(context.Background(), forward, group)
		if got.err != nil {
			c.faultAt(group, failure("Assign", got.err).when("after other groups"))
			continue
		}
		all = append(all, given{group, got.answer, deepCopy(&got.answer)})
	}

	// In reverse order, each group follows other calls than it did before.
	backward, ok := c.another()
	if !ok {
		return
	}
	cancelled, cancel := context.WithCancel(context.Background())
	cancel()
	for k, earlier := range slices.Backward(all) {
		if k%8 == 0 {
			// Check that a cancelled call does not affect later calls.
			c.assign(cancelled, backward, earlier.group)
		}
		got := c.assign(context.Background(), backward, earlier.group)
		c.faultAt(earlier.group, unrepeatable(&earlier.snapshot, got, "after other groups")...)
	}

	for _, earlier := range all {
		if difference := diff(&earlier.snapshot, &earlier.answer); difference != "" {
			p := problemf("later calls modified an assignment that was already returned: %s", difference)
			c.faultAt(earlier.group, p.fixedBy(fixOwnMemory))
		}
	}
}

// checkConcurrent assigns the same groups from several goroutines at once. A
// call's timeout includes its wait for a lock or a core, so only two calls
// overlap for large groups.
func checkConcurrent(c *checker) {
	var small, large []testGroup
	for i, group := range c.groups {
		switch {
		case group.large():
			large = append(large, group)
		case i%4 == 0:
			small = append(small, group)
		}
	}

	c.overlap(small, 8)
	c.overlap(large, 2)
}

// overlap has each goroutine assign all the groups, and compares the results
// with those of single calls.
func (c *checker) overlap(groups []testGroup, goroutines int) {
	type known struct {
		testGroup
		answer strategy.Assignment
	}
	var all []known
	for _, g := range groups {
		a, ok := c.answer(g)
		if ok {
			all = append(all, known{g, a})
		}
	}

	// The goroutines only collect problems, because faultAt is not safe for
	// concurrent use.
	var wait sync.WaitGroup
	start := make(chan struct{})
	problems := make([][]problem, len(all)) // the last ones found for each group
	var lock sync.Mutex
	for worker := range goroutines {
		wait.Go(func() {
			<-start
			for step := range all {
				// After the first goroutine, each pair starts with the same
				// group, so calls overlap for equal and for different groups.
				index := (step + (worker+1)/2*len(all)/goroutines) % len(all)

				got := c.assignDirect(context.Background(), c.shared, all[index].testGroup)
				if found := unrepeatable(&all[index].answer, got, "during concurrent calls"); found != nil {
					lock.Lock()
					problems[index] = found
					lock.Unlock()
				}
			}
		})
	}

	// Release the goroutines together, so that their calls overlap.
	close(start)
	wait.Wait()

	for k, found := range problems {
		c.faultAt(all[k].testGroup, found...)
	}
}
