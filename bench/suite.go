package bench

import (
	"context"
	"runtime"
	"sync"

	"golang.org/x/sync/semaphore"

	"github.com/assignkit/assignkit/internal/partitionlist"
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
	// results. The default is one per processor, or fewer if the runs would
	// together take more than about 200 MB. With Options.Time, it is always 1.
	Parallel int
	Options  Options // applied to each run, but Deploys only to the first five seeds
	// KeepFirst applies Options.Keep only to the first seed, to save memory.
	KeepFirst bool
}

// deploySeeds keeps [Options.Deploys] from doubling the time of a large suite.
const deploySeeds = 5

// runs returns the number of runs in the suite.
func (s *Suite) runs() int { return len(s.Workloads) * len(s.Strategies) * s.seeds() }

func (s *Suite) seeds() int { return max(1, s.Seeds) }

// Run executes all runs and passes their results to the callback, one at a
// time. Results are ordered by workload, then strategy, then seed. Run stops at
// the first error in that order, whether from [Run] or from the callback. When
// it returns, nothing is still running, except an assignor that ignores its
// context.
func (s *Suite) Run(ctx context.Context, each func(*Result) error) error {
	// More undelivered runs than workers keep those busy behind a slow run.
	workers := s.workers()
	pending := &schedule{
		suite:       s,
		workers:     semaphore.NewWeighted(int64(workers)),
		memory:      semaphore.NewWeighted(suiteMemory),
		undelivered: make(chan *job, 8*workers),
	}

	// Deferred calls run in reverse, so the runs are cancelled before the wait.
	ctx, cancel := context.WithCancel(ctx)
	defer pending.running.Wait()
	defer cancel()
	pending.running.Go(func() { pending.startAll(ctx) })

	// Deliver the results in order, whichever run finishes first.
	for range s.runs() {
		finished, err := pending.next(ctx)
		if err != nil {
			return err
		}
		err = each(finished.result)
		if err != nil {
			return err
		}
		pending.memory.Release(finished.footprint.result)
	}
	return nil
}

// A schedule starts the runs of a suite, as workers and memory become free.
type schedule struct {
	suite       *Suite
	workers     *semaphore.Weighted
	memory      *semaphore.Weighted // in bytes of footprints
	undelivered chan *job           // in the order of delivery
	running     sync.WaitGroup
}

// A job is one run of a suite.
type job struct {
	workload  Workload
	strategy  Strategy
	seed      uint64
	options   Options
	footprint footprint

	done   chan struct{} // closed once result and err are set
	result *Result
	err    error
}

// startAll starts the runs until ctx is done. It goes in the order of delivery,
// so a run never waits for memory that a later one holds.
func (s *schedule) startAll(ctx context.Context) {
	suite := s.suite
	for _, workload := range suite.Workloads {
		// A number of workers that the caller has chosen stands.
		var size runSize
		if suite.Parallel <= 0 && !suite.Options.Time {
			size = sizeOf(workload, suite.First)
		}

		for _, candidate := range suite.Strategies {
			for seed := range suite.seeds() {
				options := suite.optionsFor(seed)
				err := s.start(ctx, &job{
					workload: workload, strategy: candidate, seed: suite.First + uint64(seed), options: options,
					footprint: size.footprint(options), done: make(chan struct{}),
				})
				if err != nil {
					return
				}
			}
		}
	}
}

// start waits until there is room for a run, and starts it. It fails only if ctx
// is done.
func (s *schedule) start(ctx context.Context, run *job) error {
	err := s.memory.Acquire(ctx, run.footprint.running+run.footprint.result)
	if err != nil {
		return err
	}
	err = s.workers.Acquire(ctx, 1)
	if err != nil {
		return err
	}
	select {
	case s.undelivered <- run:
	case <-ctx.Done():
		return ctx.Err()
	}

	s.running.Go(func() {
		run.result, run.err = Run(ctx, run.workload, run.seed, run.strategy.Spec, run.strategy.Assignor, run.options)
		close(run.done)
		s.memory.Release(run.footprint.running)
		s.workers.Release(1)
	})
	return nil
}

// next waits for the run that is to be delivered next, and returns its error.
func (s *schedule) next(ctx context.Context) (*job, error) {
	var run *job
	select {
	case run = <-s.undelivered:
	case <-ctx.Done():
		return nil, ctx.Err()
	}

	select {
	case <-run.done:
		return run, run.err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// workers returns the most runs that execute at once.
func (s *Suite) workers() int {
	workers := s.Parallel
	switch {
	case s.Options.Time:
		// Allocations are counted for the whole process.
		workers = 1
	case workers <= 0:
		workers = runtime.GOMAXPROCS(0)
	}
	return min(workers, s.runs())
}

// optionsFor returns the options for the seed with the given index.
func (s *Suite) optionsFor(seed int) Options {
	options := s.Options
	options.Deploys = options.Deploys && seed < deploySeeds
	options.Keep = options.Keep && (seed == 0 || !s.KeepFirst)
	return options
}

// suiteMemory limits the sum of the footprints of a suite's runs, in bytes. It
// leaves room below 500 MB for the rest of a program, and for estimates that
// are too low.
const suiteMemory = 200 << 20

// Rough costs in bytes, from the peaks of the built-in assignors. They include
// the garbage that awaits collection.
const (
	bytesPerRun          = 2 << 20
	bytesPerMember       = 28 << 10
	bytesPerTopic        = 1 << 10
	bytesPerPartition    = 1536
	bytesPerSubscription = 22
	bytesPerStep         = 2 << 10

	// These are for each step that stays whole.
	bytesPerKeptMember    = 512
	bytesPerKeptPartition = 256

	// These are for each compact step, if most partitions move in it.
	bytesPerCompactMember    = 64
	bytesPerCompactPartition = 6
)

// A footprint estimates the memory of a run, in bytes.
type footprint struct {
	running int64 // is freed when the run ends
	result  int64 // is freed when its result has been delivered
}

// A runSize holds the figures of a workload that decide a run's memory.
type runSize struct {
	members, topics, partitions int64 // at the start
	steps                       int64
	asserts                     bool // the scenario has assertions of its own
}

// sizeOf measures a workload's sequence for one seed. It returns zero for an
// invalid one, whose run reports the error.
func sizeOf(workload Workload, seed uint64) runSize {
	sequence, err := workload.New(seed)
	if err != nil {
		return runSize{}
	}
	scenario := sequence.Scenario
	size := runSize{
		members:    int64(len(scenario.Group.Members)),
		topics:     int64(len(scenario.Group.Topics)),
		partitions: int64(partitionlist.Total(scenario.Group.Topics)),
		asserts:    len(scenario.Assertions) > 0,
	}

	// An event may have many steps, and only the scenario can count those.
	overSteps, err := scenario.Size()
	if err != nil {
		return runSize{}
	}
	size.steps = max(1+int64(len(scenario.Events)), overSteps/max(1, size.partitions))
	return size
}

// footprint estimates a run with the given options. A run that exceeds
// suiteMemory gets all of it, and so runs alone. A zero size takes nothing.
func (s runSize) footprint(options Options) footprint {
	if s == (runSize{}) {
		return footprint{}
	}

	result := s.steps * bytesPerStep
	running := bytesPerRun + s.members*bytesPerMember + s.topics*bytesPerTopic +
		s.partitions*bytesPerPartition + s.members*s.topics*bytesPerSubscription

	kept := s.steps * (s.members*bytesPerKeptMember + s.partitions*bytesPerKeptPartition)
	compact := s.steps * (s.members*bytesPerCompactMember + s.partitions*bytesPerCompactPartition)
	switch {
	case options.Keep && options.Compact:
		result += compact
	case options.Keep:
		result += kept
	case s.asserts || len(options.Assertions) > 0:
		running += compact
	}

	result = min(result, suiteMemory)
	return footprint{running: min(running, suiteMemory-result), result: result}
}
