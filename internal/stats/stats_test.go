package stats

import "testing"

func TestMedian(t *testing.T) {
	for _, x := range []struct {
		list []float64
		want float64
	}{{[]float64{3}, 3}, {[]float64{4, 1}, 2.5}, {[]float64{9, 1, 2}, 2}} {
		if got := Median(x.list); got != x.want {
			t.Errorf("Median(%v) = %v, want %v", x.list, got, x.want)
		}
	}
}
