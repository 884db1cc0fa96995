package main

import (
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

func TestReconcile(t *testing.T) {
	for _, c := range []struct{ replicas, old, created, ready, stop, create int }{
		{12, 12, 0, 0, 3, 6},
		{12, 9, 6, 0, 0, 0},
		{12, 9, 6, 2, 2, 2},
		{12, 1, 12, 11, 1, 0},
		{2, 2, 0, 0, 0, 1},
	} {
		stop, create := reconcile(c.replicas, c.old, c.created, c.ready)
		if stop != c.stop || create != c.create {
			t.Errorf("%+v: stops %d and creates %d", c, stop, create)
		}
	}
}

func TestWorstDelay(t *testing.T) {
	at := func(second, offset int64) delivery { return delivery{at: time.Unix(second, 0), offset: offset} }
	control := []delivery{at(1, 0), at(10, 1), at(11, 2)}
	members := []delivery{at(9, 0), at(13, 1), at(13, 2), at(30, 2)}
	got := worstDelay(members, control, time.Unix(10, 0))
	if got != 3*time.Second {
		t.Errorf("got %v, want 3s: neither an earlier record nor a repeat counts", got)
	}
}

func TestRolloutTable(t *testing.T) {
	run := Run{Repeated: 3, Lost: 4, Rollout: &Rollout{Loads: 90, Cold: 2, MostOwned: 7, Delay: 1200}}
	r := Report{Rows: []Row{{Scenario: rolloutRevisionsName, Brokers: 1, Client: ours, Runs: []Run{run}}}}
	want := []string{"assignkit with revisions", "1", "1.50", "2", "3", "4", "1.2", "7"}
	got := r.tables()
	if len(got) != 1 || !slices.Equal(got[0].rows[0], want) {
		t.Errorf("got %q, want the row %q", got, want)
	}
}

func TestClientsInARollout(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("Windows has no SIGTERM")
	}
	cluster := embeddedtest.Start(t, embedded.Options{})
	const short = 100 * time.Millisecond
	s := settings{Partitions: 4, Members: 2, Every: short, Heartbeat: short, Patience: time.Minute}
	sc := scenario{play: deployment{boot: short, warmUp: short, revisions: true}.play}
	for _, c := range []client{assignkitClient(), franzClient()} {
		r, err := sc.runOnce(t.Context(), cluster.Addrs(), &c, nil, s, 0)
		if err != nil {
			t.Fatalf("%s: %v", c.name, err)
		}
		got := r.Rollout
		allCold := got.Cold == got.Loads
		if got.Loads < 4 || got.MostOwned < 2 || allCold != (c.name == franzName) || r.Lost > 0 {
			t.Errorf("%s: %+v, %d lost", c.name, got, r.Lost)
		}
	}
}
