package main

import (
	"encoding/xml"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// Every Go client runs a scenario on an in-process cluster. Speed is not
// checked.
func TestClientsJoinAndLeave(t *testing.T) {
	cluster := embeddedtest.Start(t, embedded.Options{})
	for _, c := range []client{assignkitClient, saramaCooperative, saramaEager, franzClient} {
		t.Run(c.name, func(t *testing.T) {
			r := newRunner(t, "-heartbeat", "100ms", "-check")
			for _, sc := range pauseScenarios {
				got, err := r.runOnce(t.Context(), cluster.Addrs(), sc, c, 0)
				if err != nil {
					t.Fatal(err)
				}
				if g := got.windows[0]; len(g.kept) == 0 || len(g.moved) == 0 || got.lost > 0 {
					t.Errorf("%s: %+v, want kept and moved partitions, and no loss", sc, got)
				}
			}
		})
	}
}

func TestCheckFindsARepeat(t *testing.T) {
	cluster := embeddedtest.Start(t, embedded.Options{})
	sc := scenario{name: "repeat", play: func(g *stage, run int) error {
		err := g.form(run, "a")
		g.journal.deliver(delivery{time.Now(), "a", 0, 0})
		return err
	}}
	r := newRunner(t, "-heartbeat", "100ms", "-check")
	_, err := r.runOnce(t.Context(), cluster.Addrs(), sc, assignkitClient, 0)
	if err == nil || !strings.Contains(err.Error(), "1 repeated") {
		t.Errorf("error = %v, want one repeated record", err)
	}
}

func TestChooseKeepsOurs(t *testing.T) {
	list := newRunner(t, "-client", "sarama/coop").choose(assignkitClient, saramaCooperative, saramaEager, franzClient)
	if got, want := stringsOf(list), []string{ours, "sarama/cooperative-sticky"}; !slices.Equal(got, want) {
		t.Errorf("clients = %q, want %q", got, want)
	}
}

func TestJavaEvents(t *testing.T) {
	m := &member{name: "a", journal: newJournal(2)}
	for _, line := range []string{"A 0", "A 1", "D 1 7 1000", "R 0"} {
		m.forward(line)
	}
	got, _ := m.journal.read()
	if !slices.Equal(got, []delivery{at(1, "a", 1, 7)}) || !slices.Equal(m.journal.owners()["a"], []int32{1}) {
		t.Errorf("deliveries %v and owners %v, want offset 7 of partition 1, and only that", got, m.journal.owners())
	}
	m.forward("D 1")
	if m.journal.err() == nil {
		t.Error("an incomplete line is accepted, want an error")
	}
}

func TestPauseTable(t *testing.T) {
	measured := map[string][]gaps{leaveName: {
		{moved: []float64{40}, kept: []float64{50}}, {moved: []float64{1, 100, 999}},
	}}
	wantTable(t, pauseTable([]client{assignkitClient, saramaEager}, measured), `
| client | leave: moved | leave: kept |
|---|---|---|
| assignkit | 1.0 × (40 ms) | 1.0 × (50 ms) |
| sarama/sticky | 2.5 × (100 ms) | – |
`)
}

func TestApplicationRows(t *testing.T) {
	own := []result{{windows: []gaps{{moved: []float64{10}}}, rate: 90, bound: 100}}
	peer := []result{{windows: []gaps{{moved: []float64{25}}}, rate: 80, bound: 160, repeated: 7}}
	wantTable(t, append(table{{"head"}}, applicationRows("workers", own, peer)...), `
| head |
|---|
| workers | pause, moved | 1.0 × (10 ms) | 2.5 × (25 ms) |
| workers | share of the bound | 0.90 (90 records/s) | 0.50 (80 records/s) |
| workers | repeated records | 0 | 7 |
`)
}

func TestNetworkTable(t *testing.T) {
	results := map[trip][]result{}
	for _, roundTrip := range roundTrips {
		x := ms(roundTrip)
		results[trip{ours, roundTrip}] = []result{
			{restart: 10 * roundTrip, windows: []gaps{{moved: []float64{0, x, 999}}}},
			{restart: 30 * roundTrip, windows: []gaps{{moved: []float64{3 * x}}}},
		}
	}
	wantTable(t, networkTable([]string{ours}, results), `
| measure | round trip | assignkit |
|---|---|---|
| restart to first record | 2 ms | 40 ms |
| restart to first record | 20 ms | 400 ms |
| restart to first record | 80 ms | 1600 ms |
| pause of a moved partition | 2 ms | 4 ms |
| pause of a moved partition | 20 ms | 40 ms |
| pause of a moved partition | 80 ms | 160 ms |
`)
}

func TestChart(t *testing.T) {
	svg := drawChart([]client{{name: ours}, {name: "a<b"}, {name: "moves nothing"}}, []gaps{
		{kept: []float64{33}, moved: []float64{35, 65}, control: []float64{33}},
		{kept: []float64{31}, moved: []float64{3100}, control: []float64{31}},
		{kept: []float64{32}, control: []float64{32}},
	})
	for d := xml.NewDecoder(strings.NewReader(svg)); ; {
		if _, err := d.Token(); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			t.Fatalf("%v, want valid XML:\n%s", err, svg)
		}
	}
	for _, want := range []string{
		">assignkit<", ">50 / 65 ms<", ">a&lt;b<", ">3100 / 3100 ms<", ">–<", ">control reader, 32 ms<",
	} {
		if !strings.Contains(svg, want) {
			t.Errorf("want %q in the chart:\n%s", want, svg)
		}
	}
	if strings.Contains(svg, "NaN") || strings.Contains(svg, "%!") {
		t.Errorf("the chart has a bad number or format, want none:\n%s", svg)
	}
}

// Times outside the axis are clamped to its ends.
func TestChartAxis(t *testing.T) {
	for ms, want := range map[float64]float64{0: chartLeft, 10: chartLeft, 10_000: chartRight, 1e6: chartRight} {
		if x := chartX(ms); x != want {
			t.Errorf("%v ms is at %v, want %v", ms, x, want)
		}
	}
	if chartX(30) >= chartX(31) {
		t.Errorf("30 ms is at %v, want it left of 31 ms, at %v", chartX(30), chartX(31))
	}
}
