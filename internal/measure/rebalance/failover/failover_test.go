package main

import (
	"bytes"
	"context"
	"errors"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

func TestMain(m *testing.M) { embeddedtest.Main(m) }

// virtualCluster is embeddedCluster on virtual time.
func virtualCluster(t *testing.T, takeOver time.Duration) cluster {
	at := killable(embeddedtest.Start(t, embeddedOptions), takeOver)
	at.config = embeddedtest.ConfigFor(at.addrs)
	return at
}

// TestShow checks the program's output, except for the times. The member with
// the longest session timeout must keep its partitions, and the one with the
// shortest must lose them. For the other two, that depends on timing. A member
// that keeps its partitions must also keep its generation and repeat no record.
func TestShow(t *testing.T) { embeddedtest.Virtual(t, testShow) }

func testShow(t *testing.T) {
	at := virtualCluster(t, time.Second)
	var out bytes.Buffer
	if err := show(t.Context(), at, &out); err != nil {
		t.Fatal(err)
	}
	const time, either = ` +\d+\.\ds`, `(kept +1 → 1 +\d+\.\ds +0|lost +-?\d+ → \d+ +\d+\.\ds +\d+)`
	want := regexp.MustCompile(`^SESSION +HEARTBEATS +PARTITIONS +GENERATION +SILENT +TWICE +COMMITS AGAIN AFTER\n` +
		`5\.0s +0\.3s +` + either + time + `\n1\.8s +0\.2s +` + either + time + `\n1\.8s +1\.6s +` + either + time + `\n0\.7s +0\.2s +` + either + time + `\n$`)
	if !want.MatchString(out.String()) {
		t.Errorf("it printed\n%s", out.String())
	}
	lines := strings.Split(out.String(), "\n")
	if !strings.Contains(lines[1], "kept") || !strings.Contains(lines[4], "lost") {
		t.Errorf("the longest session has to be longer than the coordinator is away, and the shortest shorter:\n%s", out.String())
	}
}

// The program reports failures instead of hanging.
func TestShowFails(t *testing.T) {
	t.Parallel()
	embeddedtest.RunVirtual(t, "the broker cannot be killed", func(t *testing.T) {
		at := virtualCluster(t, 500*time.Millisecond)
		immortal := errors.New("immortal")
		at.kill = func(context.Context, int32) error { return immortal }
		var out bytes.Buffer
		if err := show(t.Context(), at, &out); !errors.Is(err, immortal) || out.Len() > 0 {
			t.Errorf("%v, printed %s", err, &out)
		}
	})
	t.Run("a session is refused", func(t *testing.T) {
		at, stop, err := embeddedCluster(2 * time.Hour)
		if err != nil {
			t.Fatal(err)
		}
		defer stop()
		var out bytes.Buffer
		if err := show(t.Context(), at, &out); err == nil || !strings.Contains(err.Error(), "refuse the session timeout") {
			t.Errorf("%v, printed %s", err, &out)
		}
	})
}

// The kill command gets the broker's node id. If it fails, its output is
// reported.
func TestKiller(t *testing.T) {
	t.Parallel()
	if err := killer("go help nothing-{}")(t.Context(), 7); err == nil || !strings.Contains(err.Error(), "nothing-7") {
		t.Error(err)
	}
	if err := killer("go version")(t.Context(), 7); err != nil {
		t.Error(err)
	}
}

func TestUsage(t *testing.T) {
	for _, test := range []struct{ brokers, command, says string }{
		{"", "docker kill kafka-{}", "-kill needs -brokers"},
		{"127.0.0.1:1", "", "-brokers needs -kill"},
	} {
		if err := play(t.Context(), cluster{}, test.brokers, test.command); err == nil || !strings.Contains(err.Error(), test.says) {
			t.Errorf("-brokers %q -kill %q: %v", test.brokers, test.command, err)
		}
	}
}
