package main

import (
	"strings"
	"testing"
)

func TestNetworkSummary(t *testing.T) {
	r := &Report{}
	for _, roundTrip := range roundTrips {
		for i, name := range []string{franzName, ours} {
			x := ms(roundTrip) + float64(i)
			r.Rows = append(r.Rows, Row{
				Scenario: networkScenario(roundTrip), Brokers: networkBrokers, Client: name,
				Runs: []Run{{Restart: 10 * x, Moved: []float64{0, x, 999}}, {Restart: 30 * x, Moved: []float64{3 * x}}},
			})
		}
	}
	const want = `| measure | round trip | assignkit | franz-go/cooperative-sticky |
|---|---|---|---|
| restart to first record | 2 ms | 60 ms | 40 ms |
| restart to first record | 20 ms | 420 ms | 400 ms |
| restart to first record | 80 ms | 1620 ms | 1600 ms |
| pause of a moved partition | 2 ms | 6 ms | 4 ms |
| pause of a moved partition | 20 ms | 42 ms | 40 ms |
| pause of a moved partition | 80 ms | 162 ms | 160 ms |
`
	var b strings.Builder
	if err := r.writeSummary(&b); err != nil || b.String() != want {
		t.Errorf("summary = %v\n%s\nwant\n%s", err, &b, want)
	}
	r.Rows[2].Runs = nil
	r.Rows[2].Problem = "it hangs"
	if err := r.writeSummary(&b); err == nil || !strings.Contains(err.Error(), "at 20 ms failed: it hangs") {
		t.Errorf("error = %v, want the failure at 20 ms", err)
	}
}
