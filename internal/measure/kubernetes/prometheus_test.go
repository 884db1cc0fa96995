package main

import "testing"

func TestHasten(t *testing.T) {
	got := hasten("interval: 30s; max(x[1d] offset 5m) > 2 * 60; y:1h > 600; for: 1h")
	const want = "interval: 6s; max(x[17280s] offset 60s) > 2 * 12; y:1h > 600; for: 720s"
	if got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
