package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/assignkit/assignkit/internal/stats"
	"github.com/assignkit/assignkit/internal/testkit/kafkatest"
	"github.com/assignkit/assignkit/internal/testkit/subprocess"
)

// An application describes what a member's program does besides reading
// records. The zero value is a stateless program that handles records one at a
// time and shuts down by calling Close.
type application struct {
	stateful bool
	warmUp   time.Duration // time to load state; partitions load concurrently
	work     func()        // simulated work per record; if set, workerCount workers run it
	signals  bool          // shut down by cancelling a context
	store    *store        // if set, each member loads and saves its partitions' states here
}

// applicationScenarios compare assignkit with franz-go in programs that load
// state, have slow handlers, end on a signal, or run on an overloaded machine.
var applicationScenarios = []scenario{
	{name: "crowd", adapt: crowdSettings, play: crowd},
	{name: "warm-30s", play: warm},
	{name: "signal", play: signalled},
	{name: "workers", adapt: backlogSettings(0), play: playWorkers},
	{name: "workers-zipf", adapt: backlogSettings(1), play: playWorkers},
}

func (r *runner) measureApplications(ctx context.Context, cluster *kafkatest.Cluster) ([]table, error) {
	t := table{{"scenario", "figure", ours, "franz-go"}}
	for _, sc := range applicationScenarios {
		if !r.scenario.MatchString(sc.name) {
			continue
		}
		results, err := r.takeTurns(ctx, cluster.Addrs(), sc, []client{assignkitClient, franzClient})
		if err != nil {
			return nil, err
		}
		t = append(t, applicationRows(sc.name, results[0], results[1])...)
	}
	return []table{t}, nil
}

// applicationRows returns the median pause of moved partitions. With workers,
// it adds the throughput and the number of repeated records.
func applicationRows(scenario string, own, peer []result) (rows table) {
	add := func(figure string, cell func([]result) string) {
		rows = append(rows, []string{scenario, figure, cell(own), cell(peer)})
	}
	add("pause, moved", func(runs []result) string { return multiple(gapsOf(runs).moved, gapsOf(own).moved) })
	if own[0].rate == 0 {
		return rows
	}
	add("share of the bound", func(runs []result) string {
		share := stats.MedianOf(runs, func(r result) float64 { return r.rate / r.bound })
		rate := stats.MedianOf(runs, func(r result) float64 { return r.rate })
		return fmt.Sprintf("%.2f (%.0f records/s)", share, rate)
	})
	add("repeated records", func(runs []result) string {
		return fmt.Sprintf("%.0f", stats.MedianOf(runs, func(r result) float64 { return float64(r.repeated) }))
	})
	return rows
}

// warm adds a member that needs 30 s to load a partition's state.
func warm(g *stage, run int) error {
	g.app.stateful = true // the first members load state without delay, to shorten the run
	if err := g.form(run, "a", "b"); err != nil {
		return err
	}
	g.app.warmUp = 30 * time.Second
	return g.watch(func() error { return g.start("c") })
}

func signalled(g *stage, run int) error {
	g.app.signals = true
	return leave(g, run)
}

// overloadVariable is the environment variable that tells a child process how
// many threads to keep busy.
const overloadVariable = "ASSIGNKIT_REBALANCE_OVERLOAD"

const (
	crowdMembers   = 50
	threadsPerCore = 8 // of the overload
)

func crowdSettings(s *settings) {
	s.partitions = 200
	s.every = 50 * time.Millisecond
	s.quiet = time.Second
}

// crowd adds a member to a large group while the CPU is overloaded. The
// overload starts only once the initial group is stable, which keeps a run
// short.
func crowd(g *stage, run int) (err error) {
	for i := range crowdMembers {
		if err := g.start(fmt.Sprint("m", i+1)); err != nil {
			return err
		}
	}
	if err := g.settle(); err != nil {
		return err
	}
	stop, err := startOverload(threadsPerCore * runtime.NumCPU())
	if err != nil {
		return fmt.Errorf("starting the overload: %w", err)
	}
	defer func() { err = errors.Join(err, stop()) }()
	if err := errors.Join(g.sleep(time.Second), g.phase(run)); err != nil {
		return err
	}
	return g.watch(func() error { return g.start("new") })
}

// startOverload starts a process whose threads compete with the members and the
// broker. The process exits when its stdin closes, so it cannot outlive this
// program.
func startOverload(threads int) (stop func() error, err error) {
	program, err := os.Executable()
	if err != nil {
		return nil, err
	}
	p := &subprocess.Process{Cmd: exec.Command(program)}
	p.Cmd.Env = append(os.Environ(), overloadVariable+"="+strconv.Itoa(threads))
	return func() error { return p.Stop(patience) }, p.Start()
}

// overload keeps threads busy until the reader reaches EOF.
func overload(threads int, in io.Reader) {
	runtime.GOMAXPROCS(threads + 1)
	for range threads {
		go func() {
			for n := 0; ; n++ { // burns CPU time
			}
		}()
	}
	_, _ = io.Copy(io.Discard, in)
}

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

// keyCount is how many keys each partition has.
const keyCount = 10_000

// A keySpace holds the cumulative weights of a partition's keys.
type keySpace []float64

// newKeySpace returns a Zipf distribution. With exponent 0 it is uniform.
func newKeySpace(exponent float64) keySpace {
	keys, sum := make(keySpace, keyCount), 0.0
	for i := range keys {
		sum += math.Pow(float64(i+1), -exponent)
		keys[i] = sum
	}
	return keys
}

// at returns a record's key. The key depends only on the partition and offset,
// so all clients get the same records and the journal need not store keys.
func (k keySpace) at(partition int32, offset int64) int {
	random := rand.New(rand.NewPCG(uint64(partition), uint64(offset)))
	key, _ := slices.BinarySearch(k, random.Float64()*k[len(k)-1])
	return key
}

// disordered counts records that were first delivered after a later record of
// their key. The deliveries are those of one partition, in order of time.
func (k keySpace) disordered(deliveries []delivery) (n int) {
	seen, highest := map[int64]bool{}, make([]int64, len(k))
	for _, d := range deliveries {
		key := k.at(d.partition, d.offset)
		if d.offset < highest[key] && !seen[d.offset] {
			n++
		}
		seen[d.offset], highest[key] = true, max(highest[key], d.offset)
	}
	return n
}

// parallelism returns how many workers these records can keep busy on average.
// Records with the same key and partition run one after another, so the key
// with the most records sets the minimum total time.
func (k keySpace) parallelism(deliveries []delivery) float64 {
	chains, longest := map[[2]int]int{}, 1
	for _, d := range deliveries {
		chain := [2]int{int(d.partition), k.at(d.partition, d.offset)}
		chains[chain]++
		longest = max(longest, chains[chain])
	}
	return float64(len(deliveries)) / float64(longest)
}
