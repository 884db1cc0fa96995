package tune

import (
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"
)

// Under -race, threads that receive from expired timers at once must not crash the
// runtime. The suites on virtual time rely on that.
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

func TestHangingBubbleEndsTheProcess(t *testing.T) {
	const child = "ASSIGNKIT_HANGING_BUBBLE"
	if os.Getenv(child) != "" {
		bubbleWithin(t, 50*time.Millisecond, func(*testing.T) {
			var mu sync.Mutex
			mu.Lock()
			defer mu.Unlock()
			go mu.Lock()
			time.Sleep(time.Second)
		})
		return
	}
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run", t.Name(), "-test.timeout", "1m")
	cmd.Env = append(os.Environ(), child+"=1")
	out, err := cmd.CombinedOutput()
	if want := t.Name() + " took over 50ms"; err == nil || !strings.Contains(string(out), want) {
		t.Errorf("the process ended with %v and:\n%s\nwant a failure with %q", err, out, want)
	}
}
