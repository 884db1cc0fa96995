package tune

import (
	"flag"
	"testing"
)

func TestRunFlagKeepsTheSize(t *testing.T) {
	t.Setenv("ASSIGNKIT_LONG_TESTS", "")
	want := 1
	if e2e {
		want = 4
	}
	run := flag.Lookup("test.run").Value
	defer run.Set(run.String())
	for _, pattern := range []string{"", t.Name(), t.Name() + "/case"} {
		run.Set(pattern)
		if got := Cases(16); got != want {
			t.Errorf("with -run %q, Cases(16) = %d, want %d", pattern, got, want)
		}
	}
}
