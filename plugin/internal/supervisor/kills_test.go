//go:build unix

package supervisor

import (
	"context"
	"errors"
	"flag"
	"math/rand/v2"
	"reflect"
	"strconv"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/pluginerr"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/plugin/internal/plugintest"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

var (
	killRebalances = flag.Int("kills.rebalances", 1000, "how many rebalances TestKills makes while it kills the plugin")
	killSeed       = flag.Uint64("kills.seed", 1, "when TestKills kills the plugin")
)

// TestKills kills a plugin at random moments: between calls, during calls and
// during startup.
func TestKills(t *testing.T) {
	if !plugintest.Race { // this test is most useful with the detector
		tune.Slow(t)
	}
	plugintest.LinuxOnly(t)
	if plugintest.RanInSubprocess(t) {
		return
	}

	fixture := newFixture(t)
	assignor := fixture.plugin(t, Config{StartTimeout: plugintest.Patience, CallTimeout: plugintest.Patience}, "sticky")
	fallbacks := 0
	var failure error
	chain := &strategy.FallbackAssignor{
		First: assignor, Then: []strategy.Assignor{plugintest.AllToFirst{}}, Timeout: plugintest.Patience,
		Logger: assignor.Supervisor.log,
		OnFailure: func(f strategy.Failure) {
			fallbacks++
			failure = f.Err
		},
	}

	random := rand.New(rand.NewPCG(*killSeed, 0))
	var killing sync.WaitGroup
	kills := 0
	rebalances := *killRebalances
	if testing.Short() {
		rebalances /= 5
	}

	for i := range rebalances {
		if random.IntN(8) == 0 {
			kills++
			after := time.Duration(random.Int64N(int64(2 * time.Millisecond)))
			killing.Go(func() {
				time.Sleep(after)
				for _, pid := range plugintest.Children() {
					n, _ := strconv.Atoi(pid)
					_ = syscall.Kill(n, syscall.SIGKILL)
				}
			})
		}

		g := randomGroup(random, int32(i))
		before := fallbacks
		got, err := chain.Assign(context.Background(), g)
		if err != nil {
			t.Fatalf("rebalance %d: Assign = %v, want nil", i, err)
		}

		if err := strategy.Validate(g, &got, strategy.ProtocolOf(assignor)); err != nil {
			t.Fatalf("rebalance %d: Validate = %v, want nil", i, err)
		}
		if fallbacks == before {
			if want, _ := (sticky.Assignor{}).Assign(context.Background(), g); !reflect.DeepEqual(got, want) {
				t.Fatalf("rebalance %d: Assign = %v, want %v, as in process", i, got, want)
			}
		} else if errors.Is(failure, pluginerr.ErrBackoff) {
			// Otherwise one backoff could span most of the rebalances.
			time.Sleep(time.Until(assignor.Stats().Retry))
		}
	}

	killing.Wait()
	if err := assignor.Close(); err != nil {
		t.Errorf("Close = %v, want nil", err)
	}

	stats := assignor.Stats()
	t.Logf("%d rebalances, %d kills, %d answered by the plugin, %d by the fallback; %d starts, %d failures",
		rebalances, kills, rebalances-fallbacks, fallbacks, stats.Starts, stats.Failures)
	if fallbacks > rebalances/2 {
		t.Errorf("the plugin made %d of %d assignments, want at least half", rebalances-fallbacks, rebalances)
	}
	fixture.CheckNoLeaks(t)
}

func randomGroup(random *rand.Rand, generation int32) *strategy.Group {
	g := &strategy.Group{
		Name:       "g",
		Generation: generation,
		Leader:     "m0",
		Topics:     []strategy.Topic{{Name: "t", Partitions: 1 + random.Int32N(200)}},
	}
	for i := range 1 + random.IntN(20) {
		g.Members = append(g.Members, strategy.Member{
			ID: "m" + strconv.Itoa(i), Topics: []string{"t"}, Generation: strategy.NoGeneration,
		})
	}
	return g
}
