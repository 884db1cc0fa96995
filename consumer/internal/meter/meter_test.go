package meter

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"testing"
	"time"

	"github.com/assignkit/assignkit/consumer/internal/process"
	"github.com/assignkit/assignkit/internal/testkit/tune"
)

// serve simulates eight partitions with 10 records a second each, and returns
// the meter's last results. The slots parameter limits the handler's
// concurrency. The spread parameter sets the random variation in the time per
// record.
func serve(slots int, cost time.Duration, spread float64) (results []Result) {
	m := New(Options{})
	limit := make(chan struct{}, slots)
	readings := make([]Reading, 8)
	ctx, cancel := context.WithCancel(context.Background())
	var partitions sync.WaitGroup
	for p := range readings {
		readings[p].Account = m.NewAccount()
		watch, r := readings[p].Account.Stopwatch(), rand.New(rand.NewPCG(uint64(p), 1))
		partitions.Go(func() {
			time.Sleep(time.Duration(p) * time.Millisecond) // stagger the starts, so that the calls have a fixed order
			for next := time.Now(); ctx.Err() == nil; time.Sleep(time.Until(next)) {
				watch.Start()
				limit <- struct{}{}
				time.Sleep(time.Duration(float64(cost) * (1 + spread*(2*r.Float64()-1))))
				<-limit
				watch.Lap()
				next = next.Add(time.Duration(r.ExpFloat64() * float64(100*time.Millisecond)))
			}
		})
	}
	for range 30 {
		time.Sleep(time.Second + 1)
		for p := range readings {
			readings[p].End += 10
		}
		results = m.Update(readings)
	}
	cancel()
	partitions.Wait()
	return results
}

func TestFindsTheHandlersLimit(t *testing.T) {
	for _, slots := range []int{1, 2, 4} {
		for _, load := range []float64{0.6, 1.2} {
			for _, spread := range []float64{0, 0.5} {
				t.Run(fmt.Sprint(slots, " slots, load ", load, ", spread ", spread), func(t *testing.T) {
					tune.Bubble(t, func(t *testing.T) {
						results, sum := serve(slots, time.Duration(load*float64(slots)/80*1e9), spread), 0.0
						for _, r := range results {
							sum += r.Member().Utilisation(r.Work())
						}
						if got := results[0].Slots; got != float64(slots) || math.Abs(sum-load) > 0.15*load {
							t.Errorf("%v slots, utilisation %.2f", got, sum)
						}
					})
				})
			}
		}
	}
}

func TestBatchesWithAFixedCost(t *testing.T) {
	var f batchFit
	for i := range 100 {
		records := 5 + i%11
		f.add(records, 90*time.Millisecond+time.Duration(records)*time.Millisecond)
	}
	if got := f.needed(1000, 20); math.Abs(got-0.11) > 0.01 {
		t.Errorf("full batches take %.2f of the time, want 0.11", got)
	}
	if got := f.needed(1000, 100); got != 1 {
		t.Errorf("with a growing backlog, full batches take %.2f of the time", got)
	}
}

func TestProcessorsAsTheLimit(t *testing.T) {
	processors := runtime.GOMAXPROCS(0)
	c := cpuLimit{}
	var used time.Duration
	for i, step := range []struct {
		busy, calls float64 // CPU utilisation and calls in flight, per processor
		limits      bool
	}{
		{0.1, 20, false}, {1, 20, false}, {0.1, 20, false}, // a single busy second does not count as CPU-bound
		{1, 4, false}, {1, 4, true}, {0.5, 4, true}, {0.5, 0.5, true},
		{0.1, 20, false}, // the calls now wait for something other than the CPU
	} {
		used += time.Duration(step.busy * float64(processors) * 1e9)
		if got := c.update(time.Second, used, step.calls*float64(processors)); (got == processors) != step.limits {
			t.Errorf("step %d: the limit is %d", i, got)
		}
	}
}

func TestAContainersQuota(t *testing.T) {
	path := filepath.Join(t.TempDir(), "cpu.max")
	for text, want := range map[string]int{"50000 100000\n": 1, "max 100000\n": 0} {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		c, got := cpuLimit{quota: process.Cgroup(filepath.Dir(path)).CPULimit()}, 0
		for second := range time.Duration(4) {
			got = c.update(time.Second, (second+1)*time.Second/2, 8)
		}
		if got != want {
			t.Errorf("%q: the limit is %d, want %d", text, got, want)
		}
	}
}
