package demo

import (
	"fmt"
	"strconv"
	"time"

	"github.com/assignkit/assignkit/cli/internal/output"
)

// A loadReport prints the output of --scene load, line by line.
type loadReport struct {
	report
	groups []*loadGroup
	began  time.Time // when the producer started
}

// A loadRecord is one JSON object in the output of --scene load.
type loadRecord struct {
	Event          string    `json:"event"` // load, load_end
	Time           string    `json:"time"`
	ElapsedMS      int64     `json:"elapsed_ms"`
	Strategy       string    `json:"strategy"`
	LatencyMS      int64     `json:"latency_ms"`
	WorstLatencyMS int64     `json:"worst_latency_ms"`
	Utilisation    []float64 `json:"utilisation,omitempty"`
	Moves          int       `json:"moves"`
	Records        int       `json:"records"`
}

func (r *loadReport) introduce() error {
	if r.format == output.JSON {
		return nil
	}
	text := fmt.Sprintf("Two groups of %d members read %d partitions each. A member handles one record at a time, "+
		"in %v. The partitions of the first member get more records than it can handle. "+
		"LATENCY is the longest time from producing a record to having handled it. "+
		"UTILISATION is the share of its time that each member needs for its records. "+
		"MOVES counts the partitions that have changed owner.",
		len(rates), loadPartitions, recordCost)
	dst := append(r.term().Wrap(nil, output.Cell{Text: text}), "\n\n      "...)
	for _, g := range r.groups {
		dst = fmt.Appendf(dst, "%32s", g.spec)
	}
	dst = append(dst, "\n  TIME"...)
	for range r.groups {
		dst = fmt.Appendf(dst, "%10s%15s%7s", "LATENCY", "UTILISATION", "MOVES")
	}
	return r.write(append(dst, '\n'))
}

// sample prints what has happened since the last sample.
func (r *loadReport) sample() error {
	line := fmt.Appendf(nil, "%5.0fs", time.Since(r.began).Seconds())
	for _, g := range r.groups {
		utilisation := g.sample()
		if r.format == output.JSON {
			if err := r.printJSON("load", g, utilisation); err != nil {
				return err
			}
			continue
		}
		t := g.totals()
		line = fmt.Appendf(line, "%9.2fs", t.last.Seconds())
		for _, n := range utilisation {
			line = fmt.Appendf(line, " %4s", output.Utilisation(n).Text)
		}
		line = fmt.Appendf(line, "%7d", t.moves)
	}
	if r.format == output.JSON {
		return nil
	}
	return r.write(append(line, '\n'))
}

func (r *loadReport) summarise() error {
	grid := &output.Grid{Columns: []output.Column{
		{Title: "STRATEGY"}, {Title: "WORST LATENCY", Right: true}, {Title: "AT THE END", Right: true},
		{Title: "MOVES", Right: true}, {Title: "RECORDS", Right: true},
	}}
	seconds := func(d time.Duration) output.Cell { return output.Cell{Text: fmt.Sprintf("%.2fs", d.Seconds())} }
	for _, g := range r.groups {
		if r.format == output.JSON {
			if err := r.printJSON("load_end", g, nil); err != nil {
				return err
			}
			continue
		}
		t := g.totals()
		grid.Row(output.Cell{Text: g.spec}, seconds(t.worst), seconds(t.last),
			output.Cell{Text: strconv.Itoa(t.moves)}, output.Cell{Text: strconv.Itoa(t.records)})
	}
	if r.format == output.JSON {
		return nil
	}
	return r.write(grid.Append([]byte{'\n'}, r.term()))
}

func (r *loadReport) printJSON(event string, g *loadGroup, utilisation []float64) error {
	t := g.totals()
	line, err := output.EncodeJSON(loadRecord{
		Event: event, Time: time.Now().Format(time.RFC3339Nano), ElapsedMS: time.Since(r.began).Milliseconds(),
		Strategy: g.spec, LatencyMS: t.last.Milliseconds(), WorstLatencyMS: t.worst.Milliseconds(),
		Utilisation: utilisation, Moves: t.moves, Records: t.records,
	})
	if err != nil {
		return err
	}
	return r.write(line)
}

func (r *loadReport) term() output.Terminal {
	return output.Terminal{Width: r.io.Width, Color: r.io.Color}
}
