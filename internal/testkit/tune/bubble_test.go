package tune

import (
	"sync"
	"testing"
	"time"
)

// With -race, this crashes in a plain synctest bubble.
func TestExpiredTimersInABubble(t *testing.T) {
	Bubble(t, func(t *testing.T) {
		began := time.Now()
		var readers sync.WaitGroup
		for range 4 {
			readers.Go(func() {
				for range 50_000 {
					<-time.After(0)
				}
			})
		}
		readers.Wait()
		if !time.Now().Equal(began) {
			t.Error("the clock is not virtual")
		}
	})
}
