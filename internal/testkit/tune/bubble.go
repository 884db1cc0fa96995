package tune

import (
	"flag"
	"fmt"
	"runtime/debug"
	"testing"
	"testing/synctest"
	"time"
)

// Bubble is [synctest.Test] with a limit in real time, a third of -timeout. The
// process then ends with all stacks.
func Bubble(t *testing.T, test func(*testing.T)) {
	t.Helper()
	timeout := flag.Lookup("test.timeout").Value.(flag.Getter).Get().(time.Duration)
	bubbleWithin(t, timeout/3, test)
}

// bubbleWithin has no limit if limit is 0.
func bubbleWithin(t *testing.T, limit time.Duration, test func(*testing.T)) {
	t.Helper()
	if limit > 0 {
		alarm := time.AfterFunc(limit, func() {
			debug.SetTraceback("all")
			panic(fmt.Sprintf("%s took over %v of real time; a wait for a mutex stops virtual time", t.Name(), limit))
		})
		defer alarm.Stop()
	}
	synctest.Test(t, test)
}
