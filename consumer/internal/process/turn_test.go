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
		"among thousands":               {2, 5000, 300 * ms, shortestTurn},
		"beside those that never yield": {2, 10, 300 * ms, 20 * ms},
	} {
		if got := turnLength(test.processors, test.goroutines, test.used); got != test.want {
			t.Errorf("%s: a turn lasts %v, want %v", name, got, test.want)
		}
	}
}

func TestWhenATurnEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for name, test := range map[string]struct {
			took           time.Duration
			calls, records int
			before         func(*Turn) // the call returns
			yields         bool
		}{
			"a short call":          {took: shortestTurn / 2, calls: 1, records: 1},
			"many short calls":      {took: shortestTurn / 10, calls: 11, records: 1, yields: true},
			"a longer call":         {took: time.Millisecond, calls: 1, records: 1, yields: true},
			"a call that blocks":    {took: timeSlice, calls: 3, records: 1},
			"an empty handler":      {took: freeTime, calls: 1000, records: 1},
			"the same with batches": {took: 400 * freeTime, calls: 10, records: 400},
			"waiting for records":   {took: time.Millisecond, calls: 3, records: 1, before: (*Turn).Reset},
			"decoding":              {took: time.Millisecond, calls: 3, records: 1, before: (*Turn).Resume},
		} {
			var turn Turn
			turn.YieldIfOver(1)
			for range test.calls {
				time.Sleep(test.took)
				if test.before != nil {
					test.before(&turn)
				}
				turn.YieldIfOver(test.records)
			}
			if yielded := turn.left > shortestTurn; yielded != test.yields {
				t.Errorf("%s: yielded is %t, want %t", name, yielded, test.yields)
			}
		}
	})
}
