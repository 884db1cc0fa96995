package strategytest

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/assignkit/assignkit/strategy"
)

// checkState runs two assignor instances over all test groups in opposite
// orders and compares the results. It also checks that later calls did not
// modify earlier results.
func checkState(c *checker) {
	type given struct {
		group        testGroup
		answer, copy strategy.Assignment
	}
	var all []given
	one := c.make()
	if one == nil {
		c.fault("creating another assignor failed")
		return
	}
	for _, g := range c.groups {
		if _, ok := c.answer(g); !ok {
			continue
		}
		a, err := c.assign(context.Background(), one, g)
		if err != nil {
			c.faultAt(g, "after other groups, %s", describe(err))
			continue
		}
		all = append(all, given{g, a, deepCopy(&a)})
	}
	other := c.make()
	if other == nil {
		c.fault("creating another assignor failed")
		return
	}
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	for k, g := range slices.Backward(all) {
		if k%8 == 0 {
			// Check that a cancelled call does not affect later calls.
			_, _ = c.assign(ended, other, g.group)
		}
		a, err := c.assign(context.Background(), other, g.group)
		if err != nil {
			c.faultAt(g.group, "after other groups, %s", describe(err))
		} else if difference := diff(&g.copy, &a); difference != "" {
			c.faultAt(g.group, "after other groups, the assignment differs:\n%s", difference)
		}
	}
	for _, g := range all {
		if difference := diff(&g.copy, &g.answer); difference != "" {
			c.faultAt(g.group, "later calls modified an assignment that was already returned:\n%s", difference)
		}
	}
}

// checkConcurrent assigns the same groups from several goroutines at once. A
// call's timeout includes its wait for a lock or a core, so only two calls
// overlap for large groups.
func checkConcurrent(c *checker) {
	var small, large []testGroup
	for i, g := range c.groups {
		switch {
		case g.large():
			large = append(large, g)
		case i%4 == 0:
			small = append(small, g)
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
	var wait sync.WaitGroup
	start := make(chan struct{})
	problems := make([]string, len(all)) // the last problem found for each group
	var lock sync.Mutex
	for n := range goroutines {
		wait.Go(func() {
			<-start
			for k := range all {
				// After the first goroutine, each pair starts with the same
				// group, so calls overlap for equal and for different groups.
				at := (k + (n+1)/2*len(all)/goroutines) % len(all)
				problem := ""
				a, err := c.assignDirect(context.Background(), c.shared, all[at].testGroup)
				if err != nil {
					problem = describe(err)
				} else if difference := diff(&all[at].answer, &a); difference != "" {
					problem = fmt.Sprintf("the assignment differs:\n%s", difference)
				}
				if problem != "" {
					lock.Lock()
					problems[at] = problem
					lock.Unlock()
				}
			}
		})
	}
	close(start)
	wait.Wait()
	for k, problem := range problems {
		if problem != "" {
			c.faultAt(all[k].testGroup, "during concurrent calls, %s", problem)
		}
	}
}
