package membername

import (
	"testing"

	"github.com/assignkit/assignkit/cli/internal/output"
)

func TestOne(t *testing.T) {
	const classic, random = "worker-10-0b9e6a1c-52f0-4c1e-9d3a-7f6e5d4c3b2a", "Zk3vQ9xLT0a1b2c3d4e5fg"
	members := []Member{{ID: classic}, {random, "pod-0", "app"}, {"a", "b", "app"}, {"b", "", "own"}}
	short := output.ShortNames([]string{classic, random}, 80)
	prefixed := short.Prefixed(map[string]string{random: "pod-0"})
	for name, want := range map[string]string{
		classic: classic, short.Show(classic): classic, "worker-10-0b...3b2a": classic, "worker-10": classic,
		short.Show(random): random, prefixed.Show(random): random, "pod-0": random,
		"b": "b", "own": "b", "worker-1": "", "worker": "", "...": "", "": "",
	} {
		if got, err := One(name, members); got != want || err != nil {
			t.Errorf("%q: %q, %v; want %q", name, got, err, want)
		}
	}
	if id, err := One("app", members); err == nil {
		t.Errorf("a shared client id names %q", id)
	}
}
