package dropin

import (
	"math"
	"testing"
	"time"

	"github.com/assignkit/assignkit/consumer/internal/meter"
	"github.com/assignkit/assignkit/internal/testkit/tune"
)

// A burst of records arrives each second, and each takes 10 ms. The idle time
// must not count, however the handler marks.
func TestTimerMeasuresTheCost(t *testing.T) {
	for name, test := range map[string]struct{ burst, markEvery int64 }{
		"single records": {1, 1}, "bursts": {20, 1}, "late marks": {20, 7}, "no marks": {20, math.MaxInt64},
	} {
		tune.Bubble(t, func(t *testing.T) {
			m := meter.New(meter.Options{})
			account := m.NewAccount()
			watch := account.Stopwatch()
			b := newBuffer(256)
			clock := &timer{buffer: b}
			defer clock.stop()
			var end int64
			var result meter.Result
			for range 60 {
				next := time.After(time.Second)
				account.Read(int(test.burst), end+test.burst-1, 0)
				for range test.burst {
					clock.sending(watch)
					b.offerAt(end)
					end++
				}
				for range test.burst {
					offset := (<-b.messages).Offset + 1
					time.Sleep(10 * time.Millisecond)
					if offset%test.markEvery == 0 {
						clock.marked(offset, b.received())
					}
				}
				<-next
				result = m.Update([]meter.Reading{{Account: account, End: end}})[0]
			}
			if math.Abs(result.Cost-0.010) > 0.0015 {
				t.Errorf("%s: a record costs %v s, want 0.010", name, result.Cost)
			}
		})
	}
}
