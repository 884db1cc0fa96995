package meter

import "testing"

func TestTruncationDoesNotLowerTheArrivalRate(t *testing.T) {
	a := New(Options{}).NewAccount()
	for _, end := range []int64{1000, 1010, 500, 510} {
		a.update(1, end)
	}
	arrivals := a.arrivals.sum(0, memory)
	if got := arrivals.value(); got != 10 {
		t.Errorf("records per second = %v, want 10", got)
	}
}
