//go:build unix

package main

import (
	"bytes"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/consumer/sentinel"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// quick returns settings with the given session timeout, and short values for
// all other intervals.
func quick(session time.Duration) timing {
	return timing{session: session, heartbeat: 50 * time.Millisecond, handOver: 50 * time.Millisecond}
}

// The test binary also runs as the program's member and sentinel processes.
func TestMain(m *testing.M) {
	sentinel.Main()
	if len(os.Args) > 1 && os.Args[1] == "member" {
		main()
		return
	}
	embeddedtest.Main(m)
}

// TestShow checks the program's output, except for the times. The program
// itself fails if a takeover has to wait for the 45 s session timeout.
func TestShow(t *testing.T) {
	const session = time.Second // kept short, because the program waits for one session timeout
	addrs, stop := embeddedCluster(session)
	defer stop()
	var out bytes.Buffer
	if err := show(t.Context(), addrs, quick(session), &out); err != nil {
		t.Fatal(err)
	}
	want := regexp.MustCompile(`^no sentinel, 1s session timeout: \S+ without a record
sentinel, 50ms heartbeats: \S+ without a record
sentinel and nudges: \S+ without a record
$`)
	if !want.MatchString(out.String()) {
		t.Errorf("it printed\n%s", out.String())
	}
}

// A member that cannot start is reported at once.
func TestShowFails(t *testing.T) {
	addrs, stop := embeddedCluster(shortest)
	defer stop()
	var out bytes.Buffer
	err := show(t.Context(), addrs, quick(time.Millisecond), &out) // brokers reject a 1 ms session timeout
	if err == nil || !strings.Contains(err.Error(),
		"no sentinel, 1ms session timeout: waiting until both members consume: a member exited unexpectedly") {
		t.Errorf("%v; it printed %q", err, &out)
	}
}
