package main

import (
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

func TestFollowers(t *testing.T) {
	cluster := embeddedtest.Start(t, embedded.Options{})
	for i, w := range followers {
		if w.waits > 0 {
			continue // too slow for a test
		}
		t.Run(w.name, func(t *testing.T) {
			runs := 0
			s := settings{Heartbeat: 100 * time.Millisecond, Patience: time.Minute}
			if err := w.follow(t.Context(), cluster.Addrs(), "p"+string(rune('a'+i)), s, 2, func(float64) { runs++ }); err != nil || runs != 2 {
				t.Errorf("%d runs, %v", runs, err)
			}
		})
	}
}

func TestPatternReport(t *testing.T) {
	r := &Report{Patterns: []Pattern{
		{Client: ours + ", asked in all members", Times: []float64{100, 900}}, {Client: ours + ", asked in one member", Times: []float64{9000}},
		{Client: "franz-go, asked in all members", Times: []float64{5000}}, {Client: ours + ", by interval", Problem: "it hangs"},
	}}
	var got []string
	for _, v := range r.check() {
		got = append(got, v.Outcome+" "+v.Measured)
	}
	want := "reached no fault; reached no fault; missed it hangs"
	if text := strings.Join(got, "; "); text != want {
		t.Errorf("got %s, want %s", text, want)
	}
	if rows := r.patternTable().rows; len(rows) != 4 || rows[0][2] != "500 / 900" || rows[3][1] != "0, failed" {
		t.Errorf("rows %v", rows)
	}
}
