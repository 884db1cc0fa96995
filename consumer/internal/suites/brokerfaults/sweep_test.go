package brokerfaults_test

// The fault sweep plays a story without a fault, and notes its requests. It
// then plays the story again for each of them and each kind of fault.
//
//	go test -tags e2e ./consumer/internal/suites/brokerfaults -run Sweep
//	export ASSIGNKIT_LONG_TESTS=1
//	go test ./consumer/internal/suites/brokerfaults -run Sweep
//	go test ./consumer/internal/suites/brokerfaults -v -sweep.log \
//		-run Sweep/small/new-group/classic/auto/start.a.SyncGroup.1/dies
//
// The first command plays a fixed sample, the second one everything, and the last
// one a single run. Goroutines run in no fixed order, so a failure may need -count
// to show again.

import (
	"flag"
	"hash/fnv"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/metadata"
	"github.com/assignkit/assignkit/internal/testkit/tune"
)

var sweepLog = flag.Bool("sweep.log", false, "print the requests and the members' logs of each run of the sweep")

// A sweepMode is a way in which an application consumes and commits.
type sweepMode string

const (
	modeAuto     sweepMode = "auto"
	modeManual   sweepMode = "manual" // commits each record
	modeTransact sweepMode = "transact"
	modeDropIn   sweepMode = "drop-in"
	modeWorkers  sweepMode = "workers" // has two keys in each partition

	modeReuse        sweepMode = "reuse"         // Run with ReuseMessages
	modeReuseBatches sweepMode = "reuse-batches" // RunBatches with ReuseMessages, batch limits and zstd
)

var sweepModes = []sweepMode{modeAuto, modeManual, modeTransact, modeDropIn, modeWorkers, modeReuse, modeReuseBatches}

func (m sweepMode) reuses() bool { return m == modeReuse || m == modeReuseBatches }

// A sweepScenario is a story with the settings under which it is played.
type sweepScenario struct {
	story    *sweepStory
	protocol consumer.GroupProtocol
	mode     sweepMode
}

func sweepScenarios() (list []sweepScenario) {
	protocols := []consumer.GroupProtocol{consumer.GroupProtocolClassic, consumer.GroupProtocolConsumer}
	for i := range sweepStories {
		story := &sweepStories[i]
		for _, protocol := range protocols {
			for _, mode := range sweepModes {
				if story.isPlayed(protocol, mode) {
					list = append(list, sweepScenario{story, protocol, mode})
				}
			}
		}
	}
	return list
}

func (s sweepScenario) name() string {
	return s.story.name + "/" + string(s.protocol) + "/" + string(s.mode)
}

// TestSweep must not be parallel, because it changes metadata.Many.
func TestSweep(t *testing.T) {
	var total sweepTotal
	small := metadata.Many
	defer func() { metadata.Many = small }()
	for _, size := range []string{"small", "large"} {
		if size == "large" {
			metadata.Many = 0
		}
		t.Run(size, func(t *testing.T) {
			for _, s := range sweepScenarios() {
				if size == "large" && !s.story.topicsChange {
					continue // the size only affects how members refresh metadata
				}
				t.Run(s.name(), func(t *testing.T) {
					t.Parallel()
					s.sweep(t, &total)
				})
			}
		})
	}
	total.report(t)
}

// sweep plays the scenario without a fault, and then with each fault.
func (s sweepScenario) sweep(t *testing.T, total *sweepTotal) {
	if (testing.Short() || tune.IsSample()) && !isSampled(t.Name(), 4) {
		return
	}
	clean := s.play(t, total, "", nil) // a failure ends the scenario
	for _, request := range clean.requests.names {
		for i := range sweepFaults {
			fault := &sweepFaults[i]
			if s.story.faults != nil && !slices.Contains(s.story.faults, fault.name) {
				continue
			}
			name := request + "/" + fault.name
			total.count()
			if isSampled(t.Name()+"/"+name, sampleEvery) {
				t.Run(name, func(t *testing.T) { s.play(t, total, request, fault) })
			}
		}
	}
}

// sampleEvery is the number of runs of which the sample has one.
const sampleEvery = 45

// isSampled chooses about one in n names, and the same ones each time.
func isSampled(name string, n uint64) bool {
	if tune.IsLong() && !testing.Short() {
		return true
	}
	h := fnv.New64a()
	h.Write([]byte(name))
	return h.Sum64()>>16%n == 0
}

// A sweepTotal counts the runs of all scenarios.
type sweepTotal struct {
	mu                      sync.Mutex
	clean, faulty, possible int
	missed                  []string // the runs in which the request to fail was not sent
	excused                 map[string]int
}

func (s *sweepTotal) count() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.possible++
}

func (s *sweepTotal) add(t *testing.T, r *sweepRun) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.excused == nil {
		s.excused = map[string]int{}
	}
	for name := range r.excused {
		s.excused[name]++
	}
	if r.fault == nil {
		s.clean++
		return
	}
	s.faulty++
	if r.struck.IsZero() {
		s.missed = append(s.missed, t.Name())
	}
}

func (s *sweepTotal) report(t *testing.T) {
	t.Logf("%d runs without a fault, and %d of %d with one", s.clean, s.faulty, s.possible)
	t.Logf("runs that met a limit of Kafka: %v", s.excused)
	slices.Sort(s.missed)
	t.Logf("%d runs did not send the request that was to fail:\n%s", len(s.missed), strings.Join(s.missed, "\n"))
	if s.faulty == 0 && !t.Failed() {
		t.Error("no fault was played, want one; ASSIGNKIT_LONG_TESTS=1 offers all to -run")
	}
	// The constant keeps a few runs from failing by chance.
	if limit := 10 + s.faulty/20; len(s.missed) > limit {
		t.Errorf("%d of %d runs missed their fault, want at most %d", len(s.missed), s.faulty, limit)
	}
}
