package server

import "testing"

func TestLatePercent(t *testing.T) {
	percents := map[uint64]int{ // by live bytes
		0: 800, 1 << 20: 800, 4 << 20: 800, 8 << 20: 400, 32 << 20: 100, 1 << 30: 100, 1 << 50: 100,
	}

	for live, want := range percents {
		if got := latePercent(live); got != want {
			t.Errorf("latePercent(%d) = %d, want %d", live, got, want)
		}
	}
}
