package bench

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
		partitions: int64(countPartitions(scenario.Group.Topics)),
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
