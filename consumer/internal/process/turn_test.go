package process

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestTurnLength(t *testing.T) {
	const ms = time.Millisecond
	for name, test := range map[string]struct {
		processors int
		goroutines int64
		used, want time.Duration
	}{
		"alone":                         {2, 1, 0, 20 * ms},
		"among others that take turns":  {2, 40, 20 * ms, ms / 2},
		"on a large machine":            {64, 320, 640 * ms, 2 * ms},
		"among thousands":               {2, 5000, 500 * ms, shortestTurn},
		"beside those that never yield": {2, 10, 300 * ms, 10 * ms},
	} {
		if got := turnLength(test.processors, test.goroutines, test.used); got != test.want {
			t.Errorf("%s: a turn lasts %v, want %v", name, got, test.want)
		}
	}
}

func TestWaitingForRecordsEndsNoTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, waits := range []bool{false, true} {
			var turn Turn
			turn.YieldIfOver()
			if waits {
				turn.Reset()
			}
			time.Sleep(time.Second)
			turn.YieldIfOver()
			if yielded := turn.length > shortestTurn; yielded == waits {
				t.Errorf("waits for records: %t; yielded: %t, want %t", waits, yielded, !waits)
			}
		}
	})
}
