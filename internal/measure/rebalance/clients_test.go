package main

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// Every Go client runs a scenario on an in-process cluster. Speed is not
// checked.
func TestClientsJoinAndLeave(t *testing.T) {
	cluster := embeddedtest.Start(t, embedded.Options{})
	s := settings{Partitions: 6, Every: 10 * time.Millisecond, Heartbeat: 100 * time.Millisecond, Slow: 200 * time.Millisecond, Patience: time.Minute}
	for _, c := range clients(&javaLibrary{})[:4] {
		t.Run(c.name, func(t *testing.T) {
			for _, sc := range scenarios[:3] {
				r, err := sc.runOnce(t.Context(), cluster.Addrs(), &c, nil, s, 0)
				if err != nil {
					t.Fatalf("%s: %v", sc.name, err)
				}
				if len(r.Kept) == 0 || len(r.Moved)+len(r.Apart) == 0 || len(r.Control) != 1 || r.Lost > 0 || r.Uncommitted > 0 {
					t.Errorf("%s: %+v", sc.name, r)
				}
				if c.name == ours && r.Repeated > 0 {
					t.Errorf("%s: %d records were delivered twice", sc.name, r.Repeated)
				}
			}
		})
	}
}

// The assignkit client runs the scenarios that mix two libraries in one group,
// and the scenarios that restart all members.
func TestClientsBesideOthersAndInDeploys(t *testing.T) {
	cluster := embeddedtest.Start(t, embedded.Options{})
	list := clients(&javaLibrary{})
	s := settings{Partitions: 8, Every: 10 * time.Millisecond, Heartbeat: 100 * time.Millisecond, Members: 2, Patience: time.Minute}
	for _, sc := range scenarios[4:] {
		if sc.crash != nil || sc.application {
			continue
		}
		t.Run(sc.name, func(t *testing.T) {
			r, err := sc.runOnce(t.Context(), cluster.Addrs(), &list[0], &list[3], s, 0)
			if err != nil {
				t.Fatal(err)
			}
			windows := 1
			if sc.deploy {
				windows = s.Members
			}
			if len(r.Control) != windows || len(r.Moved) == 0 || r.Repeated+r.Lost > 0 || r.Rounds == 0 {
				t.Errorf("%+v", r)
			}
			if sc.beside && len(r.Apart) == 0 {
				t.Error("nothing has moved away from the others")
			}
		})
	}
}

// A sentinel process reports a killed member's death, so its partitions move
// long before the session timeout.
func TestKilled(t *testing.T) {
	cluster := embeddedtest.Start(t, embedded.Options{})
	s := settings{Partitions: 6, Every: 10 * time.Millisecond, Heartbeat: 100 * time.Millisecond, Patience: 40 * time.Second}
	for _, name := range []string{"crash-sentinel", "crash-nudge"} {
		sc := &scenarios[slices.IndexFunc(scenarios, func(sc scenario) bool { return sc.name == name })]
		r, err := sc.runOnce(t.Context(), cluster.Addrs(), &clients(&javaLibrary{})[0], nil, s, 0)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if len(r.Moved) != 2 || len(r.Control) != 1 || r.Lost > 0 || r.Uncommitted > 0 {
			t.Errorf("%s: %+v", name, r)
		}
	}
}

// Every Go client also runs in a child process, and leaves on request.
func TestOutside(t *testing.T) {
	cluster := embeddedtest.Start(t, embedded.Options{})
	s := settings{Partitions: 6, Every: 10 * time.Millisecond, Heartbeat: 100 * time.Millisecond, Patience: time.Minute}
	outside := scenario{play: func(g *stage, run int) error {
		g.outside = true
		return leave(g, run)
	}}
	for _, c := range clients(&javaLibrary{})[:4] {
		t.Run(c.name, func(t *testing.T) {
			r, err := outside.runOnce(t.Context(), cluster.Addrs(), &c, nil, s, 0)
			if err != nil {
				t.Fatal(err)
			}
			if len(r.Moved) < 2 || r.Lost > 0 || r.Uncommitted > 0 || r.Rounds == 0 {
				t.Errorf("%+v", r)
			}
		})
	}
}

// A scenario that mixes two client libraries fails if the second client is
// missing.
func TestNobodyBeside(t *testing.T) {
	if _, err := scenarios[4].runOnce(t.Context(), nil, new(client), nil, settings{}, 0); err == nil {
		t.Error("it began")
	}
}

// Java's clients report that Java is missing.
func TestJavaIsMissing(t *testing.T) {
	for _, c := range (&javaLibrary{}).clients() {
		if _, err := c.start(t.Context(), &member{}); !errors.Is(err, errNoJava) {
			t.Errorf("%s: %v", c.name, err)
		}
	}
}

func TestReaders(t *testing.T) {
	cluster := embeddedtest.Start(t, embedded.Options{})
	l := load{Brokers: cluster.Addrs(), Topic: "load", Partitions: 4, Each: 500, Size: loadSize}
	if err := fill(t.Context(), l); err != nil {
		t.Fatal(err)
	}
	for _, r := range readers {
		t.Run(r.name, func(t *testing.T) {
			l.Reader, l.Group = r.name, r.name
			if c, err := isolate(t.Context(), l); err != nil || c.cpu <= 0 || c.rate <= 0 {
				t.Errorf("%+v, %v", c, err)
			}
		})
	}
}
