package main

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/internal/stats"
)

// writeSummary writes the figures that internal/measure/report publishes, as
// ratios. It returns an error if any client failed, so that a summary never
// omits a client silently.
func (r *Report) writeSummary(w io.Writer) error {
	tables := []table{
		r.pauseSummary(""), r.pauseSummary("consumer-"), r.applicationSummary(),
		r.costSummary(costColumns, false), r.costSummary(reuseColumns, false), r.costSummary(deliveryColumns, true),
		r.dropInTable(), r.logEndTable(), r.networkTable(), r.memoryTable(),
	}
	separator := ""
	for _, t := range tables {
		if len(t.problems) > 0 {
			return fmt.Errorf("no summary: %s", strings.Join(t.problems, "; "))
		}
		if len(t.rows) == 0 {
			continue
		}

		if _, err := io.WriteString(w, separator); err != nil {
			return err
		}
		if err := t.writeMarkdown(w); err != nil {
			return err
		}
		separator = "\n"
	}
	return nil
}

// pauseSummary returns a row for each client, with its median pauses as
// multiples of assignkit's. The prefix of the scenarios' names selects the
// group protocol.
func (r *Report) pauseSummary(prefix string) table {
	t := table{head: []string{"client"}}
	var clients []string
	cells := map[string][]string{}
	for _, scenario := range []string{"join", "leave"} {
		rows := slices.DeleteFunc(slices.Clone(r.Rows),
			func(row Row) bool { return row.Scenario != prefix+scenario || row.Brokers != 1 })
		own := slices.IndexFunc(rows, func(row Row) bool { return row.Client == ours })
		if own < 0 {
			continue
		}
		t.head = append(t.head, scenario+": moved", scenario+": kept")
		for i := range rows {
			row := &rows[i]
			if row.Problem != "" {
				t.problems = append(t.problems, row.Client+" failed: "+row.Problem)
			}
			if cells[row.Client] == nil {
				clients = append(clients, row.Client)
			}
			for _, of := range []func(*Run) []float64{ofMoved, ofKept} {
				cells[row.Client] = append(cells[row.Client], multiple(row.collect(of), rows[own].collect(of)))
			}
		}
	}
	for _, client := range clients {
		t.rows = append(t.rows, append([]string{client}, cells[client]...))
	}
	return t
}

func multiple(pauses, own []float64) string {
	if len(pauses) == 0 || len(own) == 0 {
		return none
	}
	return fmt.Sprintf("%.1f × (%.0f ms)", stats.Median(pauses)/stats.Median(own), stats.Median(pauses))
}

// applicationSummary returns a row for each application scenario, with the
// median pause of moved partitions. For scenarios with a worker pool, it also
// shows the throughput and the number of repeated records.
func (r *Report) applicationSummary() table {
	t := table{head: []string{"scenario", "figure", ours, "franz-go"}}
	for _, sc := range applicationScenarios {
		own, peer := r.find(sc.name, 1, ours), r.find(sc.name, 1, franzName)
		for _, row := range []*Row{own, peer} {
			if row.Problem != "" {
				t.problems = append(t.problems, row.Client+" failed: "+row.Problem)
			}
		}
		if len(own.Runs) == 0 || len(peer.Runs) == 0 {
			continue
		}
		add := func(figure string, cell func(*Row) string) {
			t.rows = append(t.rows, []string{sc.name, figure, cell(own), cell(peer)})
		}
		add("pause, moved", func(row *Row) string { return multiple(row.collect(ofMoved), own.collect(ofMoved)) })
		if sc.pool {
			add("share of the bound", func(row *Row) string {
				return fmt.Sprintf("%.2f (%.0f records/s)",
					stats.Median(row.each(ofShare)), stats.Median(row.each(ofRate)))
			})
			add("repeated records", func(row *Row) string {
				return fmt.Sprintf("%.0f", stats.Median(row.each(func(r *Run) float64 { return float64(r.Repeated) })))
			})
		}
	}
	return t
}

// A costColumn is the ratio of two readers' figures.
type costColumn struct {
	head, reader, against string
	figure                func(*Load) []float64
}

// reuseColumns lists the ratios of the readers that read each value.
var reuseColumns = []costColumn{
	{"CPU, reading values: Run ÷ franz-go", valueReader, franzValueReader, ofCPU},
	{"with ReuseMessages: Run ÷ franz-go", reuseReader, franzValueReader, ofCPU},
	{"RunBatches ÷ franz-go", reuseBatchReader, franzValueReader, ofCPU},
	{"Run ÷ franz-go with pools", reuseReader, franzPoolsReader, ofCPU},
}

// costColumns lists the ratios of the readers that only count records.
var costColumns = []costColumn{
	{"CPU: Run ÷ franz-go", recordReader, franzReader, ofCPU},
	{"throughput: Run ÷ franz-go", recordReader, franzReader, ofThroughput},
	{"CPU: RunBatches ÷ franz-go", batchReader, franzReader, ofCPU},
	{"CPU: Run ÷ Sarama", recordReader, "sarama ConsumerGroup", ofCPU},
	{"CPU: MeasureLoad ÷ Run", loadReader, recordReader, ofCPU},
}

// costSummary returns a row for each keyed or each other throughput workload,
// with assignkit's CPU time and throughput relative to the other clients'.
func (r *Report) costSummary(columns []costColumn, keyed bool) table {
	t := table{head: []string{"records"}}
	for _, column := range columns {
		t.head = append(t.head, column.head)
	}
	for i, s := range shapes {
		loads := r.Loads
		if i > 0 {
			loads = r.shape(s.name).Loads
		}
		if len(loads) == 0 || s.keyed != keyed || s.dropIn || s.memory || s.logEnd {
			continue
		}
		row := []string{s.title}
		for _, column := range columns {
			cell := none
			if ratio, ok := medianRatio(loads, column.reader, column.against, column.figure); ok {
				cell = fmt.Sprintf("%.2f ×", ratio)
			}
			row = append(row, cell)
		}
		t.rows = append(t.rows, row)
		for _, l := range loads {
			if l.Problem != "" {
				t.problems = append(t.problems, l.Client+" failed: "+l.Problem)
			}
		}
	}
	return t
}
