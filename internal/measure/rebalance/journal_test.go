package main

import (
	"reflect"
	"testing"
	"time"
)

// at returns a delivery at a time in milliseconds.
func at(ms int, member string, partition int32, offset int64) delivery {
	return delivery{time.UnixMilli(int64(ms)), member, partition, offset}
}

func TestLongestGap(t *testing.T) {
	w := window{time.UnixMilli(100), time.UnixMilli(200)}
	a := func(ms int) delivery { return at(ms, "a", 0, 0) }
	b := func(ms int) delivery { return at(ms, "b", 0, 0) }
	for _, test := range []struct {
		name       string
		deliveries []delivery
		longest    float64
		moved      bool
	}{
		{"nothing", nil, 100, false},
		{"only before", []delivery{a(90)}, 110, false},
		{"begins before the window", []delivery{a(60), a(130), a(190)}, 70, false},
		{"at the end", []delivery{a(95), a(110)}, 90, false},
		{"in between, reported late", []delivery{a(150), a(95), a(195), a(900)}, 55, false},
		{"moved", []delivery{a(95), b(150), b(195)}, 55, true},
		{"moved twice", []delivery{a(95), b(120), a(195)}, 75, true},
		{"moved before", []delivery{b(50), a(95), a(150), a(195)}, 55, false},
		{"moved after", []delivery{a(95), a(150), a(195), b(201)}, 55, false},
	} {
		longest, moved := w.longestGap(byPartition(test.deliveries, 1)[0])
		if ms(longest) != test.longest || moved != test.moved {
			t.Errorf("%s: %v, moved: %t; want %v ms, %t", test.name, longest, moved, test.longest, test.moved)
		}
	}
}

func TestGapsOfAWindow(t *testing.T) {
	w := window{time.UnixMilli(100), time.UnixMilli(200)}
	members := byPartition([]delivery{at(150, "a", 1, 1), at(120, "a", 0, 1), at(199, "b", 1, 2)}, 2)
	control := byPartition([]delivery{at(160, "", 0, 1), at(130, "", 1, 1)}, 2)
	want := gaps{kept: []float64{80}, moved: []float64{50}, control: []float64{70}}
	if got := w.gaps(members, control); !reflect.DeepEqual(got, want) {
		t.Errorf("gaps = %+v, want %+v", got, want)
	}
}

func TestRepeatedAndLost(t *testing.T) {
	list := []delivery{
		at(1, "a", 0, 0), at(2, "a", 1, 0), at(3, "b", 0, 0), at(4, "b", 0, 1), at(5, "b", 0, 1), at(6, "a", 1, 2),
	}
	if got := repeated(list); got != 2 {
		t.Errorf("%d were repeated, want 2", got)
	}
	if got := lost(list, []int64{2, 3}); got != 1 {
		t.Errorf("%d were lost, want 1", got)
	}
}
