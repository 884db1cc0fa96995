package bench

import (
	"context"
	"runtime"
	"sync"
	"sync/atomic"

	"github.com/assignkit/assignkit/strategy"
)

// A Strategy is an assignor and its specification.
type Strategy struct {
	Spec     string
	Assignor strategy.Assignor
}

// A Suite runs every combination of its workloads, strategies and seeds.
type Suite struct {
	Workloads  []Workload
	Strategies []Strategy
	First      uint64 // the first seed
	Seeds      int    // the number of consecutive seeds; 0 counts as 1

	// Parallel is the number of concurrent runs, and does not affect the
	// results. The default is one per processor. With Options.Time, it is
	// always 1.
	Parallel int
	Options  Options // applied to each run, but Deploys only to the first five seeds
}

// deploySeeds keeps [Options.Deploys] from doubling the time of a large suite.
const deploySeeds = 5

// Runs returns the number of runs in the suite.
func (s *Suite) Runs() int { return len(s.Workloads) * len(s.Strategies) * s.seeds() }

func (s *Suite) seeds() int { return max(1, s.Seeds) }

// Run executes all runs and passes their results to the callback, one at a
// time. Results are ordered by workload, then strategy, then seed. Run stops at
// the first error in that order, whether from [Run] or from the callback. When
// it returns, nothing is still running, except an assignor that ignores its
// context.
func (s *Suite) Run(ctx context.Context, each func(*Result) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	n, workers := s.Runs(), s.workers()
	ahead := make(chan struct{}, 8*workers)  // limits undelivered results, which take memory
	done := make([]chan outcome, cap(ahead)) // results, by run number
	for i := range done {
		done[i] = make(chan outcome, 1)
	}
	var next atomic.Int64
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	for range workers {
		running.Go(func() {
			for {
				select {
				case ahead <- struct{}{}:
				case <-ctx.Done():
					return
				}
				i := int(next.Add(1)) - 1
				if i >= n {
					return
				}
				r, err := s.run(ctx, i)
				done[i%len(done)] <- outcome{r, err}
			}
		})
	}
	for i := range n {
		select {
		case o := <-done[i%len(done)]:
			if o.err == nil {
				o.err = each(o.result)
			}
			if o.err != nil {
				return o.err
			}
			<-ahead
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

type outcome struct {
	result *Result
	err    error
}

func (s *Suite) workers() int {
	n := s.Parallel
	switch {
	case s.Options.Time:
		n = 1
	case n <= 0:
		n = runtime.GOMAXPROCS(0)
	}
	return min(n, s.Runs())
}

// run executes the run with the given index.
func (s *Suite) run(ctx context.Context, number int) (*Result, error) {
	seed := number % s.seeds()
	number /= s.seeds()
	c := &s.Strategies[number%len(s.Strategies)]
	o := s.Options
	o.Deploys = o.Deploys && seed < deploySeeds
	return Run(ctx, s.Workloads[number/len(s.Strategies)], s.First+uint64(seed), c.Spec, c.Assignor, o)
}
