package main

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/assignkit/assignkit/internal/stats"
)

// A shape is a kind of traffic for which the cost of reading is measured.
type shape struct {
	name, title string
	partitions  int32
	size        int     // bytes per value
	zstd        bool    // values are JSON, and batches are compressed
	share       float64 // number of records in the backlog, relative to shapes[0]
	run         int64   // records that are produced to one partition in a row
	rate        int     // records a second that arrive during the measurement; 0 for a backlog
	dropIn      bool    // the readers are dropInReaders
	logEnd      bool    // the results are in logEndTable
	memory      bool    // the results are in memoryTable
	keyed       bool    // the readers are those of deliveryColumns

	round time.Duration // estimated time to run every reader once
}

// shapes lists the throughput workloads in the order in which they are
// measured. The wide and trickle workloads share a topic, because creating it
// is slow.
var shapes = []shape{
	{
		name: throughputName, title: "100 B, 8 partitions",
		partitions: loadPartitions, size: loadSize, share: 1, run: 1, round: 11 * time.Second,
	},
	{
		name: throughputName + "-1k", title: "1 KiB, 8 partitions",
		partitions: loadPartitions, size: 1024, share: 1.0 / 3, run: 1, round: 15 * time.Second,
	},
	{
		name: throughputName + "-zstd", title: "1 KiB, zstd, 8 partitions",
		partitions: loadPartitions, size: 1024, zstd: true, share: 1.0 / 6, run: 1, round: 12 * time.Second,
	},
	{
		name: throughputName + "-wide", title: "200 B, 2,000 partitions",
		partitions: 2000, size: 200, share: 2.0 / 3, run: 100, round: 19 * time.Second,
	},
	{
		name: throughputName + "-trickle", title: "100 records/s, 2,000 partitions",
		partitions: 2000, size: 200, rate: 100, round: 28 * time.Second,
	},
	deliveriesShape(12), deliveriesShape(600),
	dropInShape(1), dropInShape(8), dropInShape(64),
	{
		name: logEndName + "-500", title: "500 records/s", logEnd: true,
		partitions: 48, size: 500, rate: 500, round: 38 * time.Second,
	},
	{
		name: fetchMinShape, title: "5,000 records/s", logEnd: true,
		partitions: 48, size: 500, rate: 5000, round: 44 * time.Second,
	},
	{
		name: logEndName + "-backlog", title: "short backlog", logEnd: true,
		partitions: 2000, size: 500, share: 1.0 / 3, run: 1, round: 5 * time.Second,
	},
	memoryShape(12, false), memoryShape(64, false), memoryShape(300, false),
	memoryShape(12, true), memoryShape(64, true), memoryShape(300, true),
}

// Readers that the tables compare.
const (
	franzReader  = "franz-go group"
	batchReader  = "assignkit batches"
	recordReader = "assignkit records"
	loadReader   = "assignkit measuring load"

	// These are franzReader and recordReader, but they read each value.
	franzValueReader = "franz-go values"
	valueReader      = "assignkit values"
)

// serviceHeap stands for a service's own data, in MiB. Without it, the collector
// would run far more often for the client that keeps less memory.
const serviceHeap = 128

// quickPartitions limits a throughput workload's partition count when -quick is
// set.
const quickPartitions = 50

// A Shape holds the results of one throughput workload.
type Shape struct {
	Name       string        `json:"name"`
	Partitions int32         `json:"partitions"`
	Size       int           `json:"size"`              // bytes per value
	Records    int64         `json:"records,omitempty"` // records in the backlog
	Window     time.Duration `json:"window,omitempty"`  // measuring time, if there is no backlog
	Loads      []Load        `json:"loads"`
}

// readers returns the names of the readers that are measured on this workload.
func (s *shape) readers() []string {
	switch {
	case s.memory:
		var names []string
		for _, c := range memoryColumns {
			names = append(names, c.reader)
		}
		return names
	case s.keyed:
		var names []string
		for _, c := range deliveryColumns {
			names = append(names, c.against, c.reader)
		}
		return names
	case s.dropIn:
		return []string{dropInBaseline, dropInReader}
	case s.logEnd && s.rate > 0:
		names := []string{franzReader, franzPartitionReader, recordReader, franzPoolReader, workersReader}
		if s.name == fetchMinShape {
			names = append(names, fetchMinReader)
		}
		return append(names, dropInBaseline, dropInReader)
	case s.logEnd || s.rate > 0:
		return []string{franzReader, recordReader}
	case s.name != throughputName:
		return []string{
			franzReader, batchReader, recordReader, franzValueReader, valueReader,
			franzPoolsReader, reuseReader, reuseBatchReader,
		}
	}
	var all []string
	for _, r := range readers {
		all = append(all, r.name)
	}
	return all
}

// load describes the records to read in this workload. It leaves the Reader and
// Group fields unset.
func (s *shape) load(opts *options, brokers []string) load {
	workload := load{Brokers: brokers, Partitions: s.partitions, Size: s.size, Zstd: s.zstd, Run: s.run, Rate: s.rate}
	workload.LiveHeap = int(opts.liveHeap) << 20
	if opts.quick {
		workload.Partitions = min(workload.Partitions, quickPartitions)
	}

	// By default, workloads with the same layout share a topic.
	workload.Topic = fmt.Sprintf("load-%d-%d-%t", workload.Partitions, workload.Size, workload.Zstd)
	if s.dropIn {
		workload.Topic = s.name
		workload.FromFirst = true
	}
	if s.keyed {
		workload.Topic = s.name
		workload.Keyed = true
	}
	if s.memory {
		workload.Topic = s.name
		workload.Memory = true
		workload.LiveHeap = 0
	}
	workload.Each = int64(float64(opts.records)*s.share+0.5) / int64(workload.Partitions)

	workload.Stamped = s.logEnd && s.rate > 0
	switch {
	case workload.Stamped && opts.quick:
		workload.Window = 200 * time.Millisecond
	case workload.Stamped:
		// The window is a multiple of every client's commit interval.
		workload.WarmUp = 500 * time.Millisecond
		workload.Window = 5 * time.Second
	case s.rate > 0 && opts.quick:
		workload.WarmUp, workload.Window = 500*time.Millisecond, time.Second
	case s.rate > 0:
		// The window is a multiple of both clients' commit intervals and of
		// assignkit's TopicInterval.
		workload.WarmUp, workload.Window = 3*time.Second, 10*time.Second
	}
	return workload
}

// wantedShapes returns the throughput workloads that the command line selects.
func (o *options) wantedShapes() []shape {
	return slices.DeleteFunc(slices.Clone(shapes), func(s shape) bool { return !o.wants(s.name) })
}

// wantedReaders returns the readers of a workload that -reader selects.
func (o *options) wantedReaders(s *shape) []string {
	return slices.DeleteFunc(s.readers(), func(name string) bool {
		return o.reader != nil && !o.reader.MatchString(name)
	})
}

// throughput measures the given workloads one after the other.
func (m *runner) throughput(ctx context.Context, brokers []string, list []shape, rounds int) error {
	for i := range list {
		spec := &list[i]
		workload := spec.load(m.options, brokers)
		if err := fill(ctx, workload); err != nil {
			return err
		}
		if workload.Memory || workload.Keyed {
			if err := fill(ctx, workload.copies()); err != nil {
				return err
			}
		}
		if workload.Stamped {
			if err := warmBroker(ctx, workload); err != nil {
				return err
			}
		}

		result := Shape{
			Name: spec.name, Partitions: workload.Partitions, Size: workload.Size,
			Records: workload.Each * int64(workload.Partitions), Window: workload.Window,
		}
		m.logf("%s: %d records are there", spec.name, result.Records)
		var err error
		result.Loads, err = m.takeTurns(ctx, spec, workload, rounds)
		if err != nil {
			return err
		}

		m.report.Shapes = append(m.report.Shapes, result)
		if spec.name == throughputName {
			m.report.Loads = result.Loads
		}
	}
	return nil
}

// takeTurns runs each reader of a throughput workload once per round.
func (m *runner) takeTurns(ctx context.Context, spec *shape, workload load, rounds int) ([]Load, error) {
	names := m.options.wantedReaders(spec)
	loads := make([]Load, len(names))
	for round := range rounds {
		for i, name := range names {
			result := &loads[i]
			result.Client = name
			if result.Problem != "" {
				continue
			}

			// A new group has no committed offsets from an earlier run.
			workload.Group = fmt.Sprintf("%s-%d-%d", spec.name, round, i)
			workload.Reader = name
			workload.Profile = m.options.profileFile(spec, name)
			measured, err := isolate(ctx, workload)
			if ctx.Err() != nil {
				return nil, ctx.Err()
			}
			if err != nil {
				result.Problem = err.Error()
				m.logf("%s, %s: %v", spec.name, name, err)
				continue
			}

			result.CPU = append(result.CPU, measured.cpu)
			result.Rate = append(result.Rate, measured.rate)
			details := ""
			if spec.rate > 0 {
				result.Sent = append(result.Sent, measured.sent)
				details = fmt.Sprintf(", %.0f bytes/s sent", measured.sent)
			}
			if workload.Stamped {
				result.P50 = append(result.P50, ms(measured.latency.P50))
				result.P99 = append(result.P99, ms(measured.latency.P99))
				details += fmt.Sprintf(", p50 %.1f ms, p99 %.1f ms", ms(measured.latency.P50), ms(measured.latency.P99))
			}
			if workload.Memory {
				result.Peak = append(result.Peak, measured.peak)
				details = fmt.Sprintf(", %.0f MiB", measured.peak)
			}

			m.logf("%s, %s, %d of %d: %.0f ns a record, %.0f records/s%s",
				spec.name, name, round+1, rounds, measured.cpu, measured.rate, details)
		}
	}
	return loads, nil
}

// profileFile returns the file for a reader's CPU profile, or "" for none.
func (o *options) profileFile(s *shape, reader string) string {
	switch {
	case o.profiles == "":
	case s.logEnd, s.keyed:
		return filepath.Join(o.profiles, s.name+"-"+strings.ReplaceAll(reader, " ", "-")+".pprof")
	case reader == dropInReader || reader == recordReader:
		return filepath.Join(o.profiles, s.name+".pprof")
	case reader == reuseReader:
		return filepath.Join(o.profiles, s.name+"-reusing.pprof")
	}
	return ""
}

// shape returns the results of the named throughput workload. The results are
// empty if the workload was not measured.
func (r *Report) shape(name string) Shape {
	if i := slices.IndexFunc(r.Shapes, func(s Shape) bool { return s.Name == name }); i >= 0 {
		return r.Shapes[i]
	}
	return Shape{}
}

// shapeTables returns a table for each throughput workload except the first.
// loadTable prints the first workload, which includes Sarama's readers.
func (r *Report) shapeTables() []table {
	var all []table
	for _, s := range shapes[1:] {
		switch {
		case s.dropIn, s.logEnd, s.memory: // each of these kinds shares one table
		case s.rate > 0:
			all = append(all, trickleTable(&s, r.shape(s.name)))
		default:
			all = append(all, backlogTable(&s, r.shape(s.name)))
		}
	}
	return append(all, r.dropInTable(), r.logEndTable(), r.memoryTable())
}

func backlogTable(s *shape, result Shape) table {
	t := table{
		title: fmt.Sprintf("One process reads %d records of %d bytes from %d partitions",
			result.Records, result.Size, result.Partitions),
		head: []string{"reader", "rounds", "µs a record", "fastest", "to franz-go", "records/s"},
	}
	if s.zstd {
		t.title += ", compressed with zstd"
		t.note = "Values are JSON that zstd compresses to about a fifth."
	}
	for _, l := range result.Loads {
		cells := []string{
			l.Client, strconv.Itoa(len(l.CPU)), none, none, ratioCell(result.Loads, l.Client, ofCPU), none,
		}
		if len(l.CPU) > 0 {
			cells[2] = fmt.Sprintf("%.3f", stats.Median(l.CPU)/1e3)
			cells[3] = fmt.Sprintf("%.3f", slices.Min(l.CPU)/1e3)
			cells[5] = fmt.Sprintf("%.2f M", stats.Median(l.Rate)/1e6)
		}
		t.add(cells, l.Client, l.Problem)
	}
	return t
}

func trickleTable(s *shape, result Shape) table {
	t := table{
		title: fmt.Sprintf("One process reads %d records a second from %d partitions", s.rate, result.Partitions),
		note: fmt.Sprintf("Measured for %v in the steady state. Bytes are those written to all connections, "+
			"commits and heartbeats included.", result.Window),
		head: []string{"reader", "rounds", "% of a core", "to franz-go", "KB/s sent", "to franz-go"},
	}
	for _, l := range result.Loads {
		cells := []string{
			l.Client, strconv.Itoa(len(l.CPU)),
			none, ratioCell(result.Loads, l.Client, ofCPU), none, ratioCell(result.Loads, l.Client, ofSent),
		}
		if len(l.CPU) > 0 {
			cells[2] = fmt.Sprintf("%.1f", stats.Median(l.CPU)*stats.Median(l.Rate)/1e7)
			cells[4] = fmt.Sprintf("%.1f", stats.Median(l.Sent)/1e3)
		}
		t.add(cells, l.Client, l.Problem)
	}
	return t
}

// franzPeer returns the franz-go reader whose handler does the same work.
func franzPeer(reader string) string {
	for _, c := range deliveryColumns {
		if reader == c.reader || reader == c.against {
			return c.against
		}
	}
	if readsValues(reader) {
		return franzValueReader
	}
	return franzReader
}

func readsValues(reader string) bool {
	return reader == valueReader || reader == franzValueReader || reader == franzPoolsReader || reusesMessages(reader)
}

// ratioCell formats a reader's figure as a multiple of franz-go's figure.
func ratioCell(loads []Load, reader string, figure func(*Load) []float64) string {
	if ratio, ok := medianRatio(loads, reader, franzPeer(reader), figure); ok {
		return fmt.Sprintf("%.2f ×", ratio)
	}
	return none
}
