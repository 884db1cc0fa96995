package uneven

import (
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

func TestMain(m *testing.M) { embeddedtest.Main(m) }

func TestStickyLagsOnSkewedRates(t *testing.T) {
	s := newScenario(t, "zipf", "one-slot", "sticky")
	s.length = 20 * time.Second
	r := run(t, s)
	if r.lost != 0 || r.repeated != 0 || r.moves != 0 {
		t.Errorf("%d records lost, %d repeated and %d moves; want none", r.lost, r.repeated, r.moves)
	}
	if r.p99 <= 1 {
		t.Errorf("p99 is %.2f s; want more than 1 s", r.p99)
	}
}
