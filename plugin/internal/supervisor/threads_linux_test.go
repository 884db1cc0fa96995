package supervisor

import (
	"context"
	"os"
	"testing"

	"github.com/assignkit/assignkit/plugin/internal/plugintest"
	"github.com/assignkit/assignkit/strategy"
)

// Stopping a plugin must not terminate an OS thread of the host. If it did, the
// kernel would kill other child processes that the thread had started with
// Pdeathsig.
func TestStoppingAPluginEndsNoHostThread(t *testing.T) {
	fixture := newFixture(t)
	assignor := fixture.plugin(t, Config{StartTimeout: plugintest.Patience}, "sticky")
	g := &strategy.Group{
		Name:       "g",
		Generation: 1,
		Leader:     "m",
		Topics:     []strategy.Topic{{Name: "t", Partitions: 1}},
		Members:    []strategy.Member{{ID: "m", Topics: []string{"t"}}},
	}
	use := func() {
		t.Helper()
		if _, err := assignor.Assign(context.Background(), g); err != nil {
			t.Fatal(err)
		}
		if err := assignor.Close(); err != nil {
			t.Fatal(err)
		}
	}
	use()
	before := threads(t)

	for range 3 {
		assignor = fixture.plugin(t, Config{StartTimeout: plugintest.Patience}, "sticky")
		use()
	}

	after := threads(t)
	for id := range before {
		if !after[id] {
			t.Errorf("thread %s of the host has ended, want it to outlive the plugins", id)
		}
	}
}

// threads returns this process's thread ids.
func threads(t *testing.T) map[string]bool {
	t.Helper()
	entries, err := os.ReadDir("/proc/self/task")
	if err != nil {
		t.Fatal(err)
	}
	ids := map[string]bool{}
	for _, e := range entries {
		ids[e.Name()] = true
	}
	return ids
}
