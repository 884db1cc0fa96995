package delay

import (
	"math"
	"testing"
	"time"
)

func TestDoubled(t *testing.T) {
	for _, tt := range []struct {
		first, most time.Duration
		times       int
		want        time.Duration
	}{
		{first: 3, most: 25, times: -1, want: 3},
		{first: 3, most: 25, times: 0, want: 3},
		{first: 3, most: 25, times: 3, want: 24},
		{first: 3, most: 23, times: 3, want: 23},
		{first: 3, most: 2, times: 0, want: 2},
		{first: 0, most: 25, times: 100, want: 0},
		{first: 3, most: 25, times: math.MaxInt, want: 25},
		{first: time.Hour, most: math.MaxInt64, times: 30, want: math.MaxInt64},
	} {
		if got := Doubled(tt.first, tt.most, tt.times); got != tt.want {
			t.Errorf("Doubled(%d, %d, %d) = %d, want %d", tt.first, tt.most, tt.times, got, tt.want)
		}
	}
}
