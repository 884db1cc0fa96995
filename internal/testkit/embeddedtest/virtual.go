package embeddedtest

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rcrowley/go-metrics"

	"github.com/assignkit/assignkit/internal/testkit/tune"
)

// virtualTests has the running virtual-time tests as its keys.
var virtualTests sync.Map

// virtualStart is later than the timestamps of an embedded cluster's records.
var virtualStart = time.Date(2026, 6, 1, 0, 0, 0, 0, time.UTC)

// startMeters starts the one goroutine that updates all of Sarama's meters.
// That goroutine never ends, so it must start outside any synctest bubble.
var startMeters = sync.OnceFunc(func() { metrics.NewMeter().Stop() })

// Virtual runs test on virtual time, in a [testing/synctest] bubble. There [Start],
// [Listen], [Silent] and [Nobody] use an in-memory network, which clients reach
// through [Dialer]. The package's TestMain must call [Main].
//
// The clock advances only while every goroutine of the test waits for a
// channel, a timer or the in-memory network. So the test hangs if it spins,
// uses a real socket, or waits for a mutex whose holder waits for time to pass.
// In particular:
//
//   - Sarama's consumer group needs real time, as a broker's mutex is held from
//     each request until its response.
//   - So does a transaction that Sarama retries, as it backs off under a mutex.
//   - Sarama's SyncProducer pools channels across bubbles. Use [Send].
//   - A test must release the requests that it holds in kfake's SleepControl.
func Virtual(t *testing.T, test func(*testing.T)) {
	t.Helper()
	startMeters()
	defer func() {
		// kfake leaks goroutines. Main ignores those leaks and reports all
		// others.
		if r := recover(); r != nil && !strings.Contains(fmt.Sprint(r), "blocked goroutines remain") {
			panic(r)
		}
	}()
	tune.Bubble(t, func(t *testing.T) {
		time.Sleep(time.Until(virtualStart))
		virtualTests.Store(t, true)
		t.Cleanup(func() {
			virtualTests.Delete(t)
			time.Sleep(time.Second) // goroutines in a short sleep must wake before the clock stops
		})
		test(t)
	})
}

// RunVirtual runs test as a subtest on virtual time. See [Virtual].
func RunVirtual(t *testing.T, name string, test func(*testing.T)) {
	t.Helper()
	t.Run(name, func(t *testing.T) { Virtual(t, test) })
}

func isVirtual(t testing.TB) bool {
	_, ok := virtualTests.Load(t)
	return ok
}
