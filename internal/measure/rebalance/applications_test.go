package main

import (
	"math"
	"testing"
)

func TestShareOfTheHottestKey(t *testing.T) {
	const records = 50_000
	for exponent, want := range map[float64]float64{0: 0.0001, 1: 0.102} {
		keys, hot := newKeySpace(exponent), 0.0
		for offset := range int64(records) {
			if keys.at(1, offset) == 0 {
				hot++
			}
		}
		if got := hot / records; math.Abs(got-want) > 0.005 {
			t.Errorf("exponent %v: got %.4f, want %.4f", exponent, got, want)
		}
	}
}

func TestDisordered(t *testing.T) {
	oneKey := keySpace{1}
	for want, offsets := range [][]int64{{0, 1, 2, 1, 2, 3}, {0, 2, 1, 1}, {2, 0, 1}} {
		var deliveries []delivery
		for _, offset := range offsets {
			deliveries = append(deliveries, delivery{offset: offset})
		}
		if got := oneKey.disordered(deliveries); got != want {
			t.Errorf("%v: got %d, want %d", offsets, got, want)
		}
	}
}

func TestParallelism(t *testing.T) {
	var records []delivery
	for offset := range int64(20_000) {
		records = append(records, delivery{partition: 0, offset: offset}, delivery{partition: 1, offset: offset})
	}
	for want, keys := range map[float64]keySpace{2: {1}, 2 / 0.102: newKeySpace(1)} {
		if got := keys.parallelism(records); math.Abs(got/want-1) > 0.05 {
			t.Errorf("%d keys: got %.1f, want %.1f", len(keys), got, want)
		}
	}
}
