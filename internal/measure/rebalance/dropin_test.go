package main

import (
	"strings"
	"testing"
)

func TestDropInSummary(t *testing.T) {
	loads := []Load{
		{Client: dropInBaseline, CPU: []float64{400}, Rate: []float64{10}},
		{Client: dropInReader, CPU: []float64{100}, Rate: []float64{15}},
	}
	r := &Report{Shapes: []Shape{{Name: "drop-in-8", Partitions: 8, Loads: loads}}}
	var b strings.Builder
	err := r.writeSummary(&b)
	if err != nil || !strings.Contains(b.String(), "| 8 | 0.25 × | 1.50 × |") ||
		strings.Contains(b.String(), "franz") {
		t.Errorf("%v:\n%s", err, &b)
	}
	loads[0].Problem = "it hangs"
	err = r.writeSummary(&b)
	if err == nil {
		t.Error("a summary was written although Sarama failed")
	}
}
