package main

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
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

	round time.Duration // estimated time to run every reader once
}

// shapes lists the throughput workloads in the order in which they are
// measured. The wide and trickle workloads share a topic, because creating it
// is slow.
var shapes = []shape{
	{
		name: throughputName, title: "100 B, 8 partitions",
		partitions: loadPartitions, size: loadSize, share: 1, run: 1, round: 9 * time.Second,
	},
	{
		name: throughputName + "-1k", title: "1 KiB, 8 partitions",
		partitions: loadPartitions, size: 1024, share: 1.0 / 3, run: 1, round: 10 * time.Second,
	},
	{
		name: throughputName + "-zstd", title: "1 KiB, zstd, 8 partitions",
		partitions: loadPartitions, size: 1024, zstd: true, share: 1.0 / 6, run: 1, round: 8 * time.Second,
	},
	{
		name: throughputName + "-wide", title: "200 B, 2,000 partitions",
		partitions: 2000, size: 200, share: 2.0 / 3, run: 100, round: 13 * time.Second,
	},
	{
		name: throughputName + "-trickle", title: "100 records/s, 2,000 partitions",
		partitions: 2000, size: 200, rate: 100, round: 28 * time.Second,
	},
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
	case s.dropIn:
		return []string{dropInBaseline, dropInReader}
	case s.logEnd && s.rate > 0:
		names := []string{franzReader, franzPartitionReader, recordReader, workersReader}
		if s.name == fetchMinShape {
			names = append(names, fetchMinReader)
		}
		return append(names, dropInBaseline, dropInReader)
	case s.logEnd || s.rate > 0:
		return []string{franzReader, recordReader}
	case s.name != throughputName:
		return []string{franzReader, batchReader, recordReader, franzValueReader, valueReader}
	}
	var all []string
	for _, r := range readers {
		all = append(all, r.name)
	}
	return all
}

// load describes the records to read in this workload. It leaves the Reader and
// Group fields unset.
func (s *shape) load(o *options, brokers []string) load {
	l := load{Brokers: brokers, Partitions: s.partitions, Size: s.size, Zstd: s.zstd, Run: s.run, Rate: s.rate}
	l.LiveHeap = int(o.liveHeap) << 20
	if o.quick {
		l.Partitions = min(l.Partitions, quickPartitions)
	}
	l.Topic = fmt.Sprintf("load-%d-%d-%t", l.Partitions, l.Size, l.Zstd)
	if s.dropIn {
		l.Topic, l.FromFirst = s.name, true
	}
	if s.memory {
		l.Topic = s.name
		l.Memory = true
		l.LiveHeap = 0
	}
	l.Each = int64(float64(o.records)*s.share+0.5) / int64(l.Partitions)
	l.Stamped = s.logEnd && s.rate > 0
	switch {
	case l.Stamped && o.quick:
		l.Window = 200 * time.Millisecond
	case l.Stamped:
		// The window is a multiple of every client's commit interval.
		l.WarmUp = 500 * time.Millisecond
		l.Window = 5 * time.Second
	case s.rate > 0 && o.quick:
		l.WarmUp, l.Window = 500*time.Millisecond, time.Second
	case s.rate > 0:
		// The window is a multiple of both clients' commit intervals and of
		// assignkit's TopicInterval.
		l.WarmUp, l.Window = 3*time.Second, 10*time.Second
	}
	return l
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
		s := &list[i]
		l := s.load(m.options, brokers)
		if err := fill(ctx, l); err != nil {
			return err
		}
		if l.Memory {
			if err := fill(ctx, load{Brokers: brokers, Topic: copiesTopic, Partitions: loadPartitions}); err != nil {
				return err
			}
		}
		if l.Stamped {
			if err := warmBroker(ctx, l); err != nil {
				return err
			}
		}
		result := Shape{
			Name: s.name, Partitions: l.Partitions, Size: l.Size,
			Records: l.Each * int64(l.Partitions), Window: l.Window,
		}
		m.say("%s: %d records are there", s.name, result.Records)
		var err error
		result.Loads, err = m.takeTurns(ctx, s, l, rounds)
		if err != nil {
			return err
		}
		m.report.Shapes = append(m.report.Shapes, result)
		if s.name == throughputName {
			m.report.Loads = result.Loads
		}
	}
	return nil
}

// takeTurns runs each reader of a throughput workload once per round.
func (m *runner) takeTurns(ctx context.Context, s *shape, l load, rounds int) ([]Load, error) {
	names := m.options.wantedReaders(s)
	loads := make([]Load, len(names))
	for round := range rounds {
		for i, name := range names {
			to := &loads[i]
			to.Client = name
			if to.Problem != "" {
				continue
			}
			l.Reader, l.Group = name, fmt.Sprintf("%s-%d-%d", s.name, round, i)
			l.Profile = m.options.profileFile(s, name)
			c, err := isolate(ctx, l)
			if ctx.Err() != nil {
				return nil, ctx.Err()
			}
			if err != nil {
				to.Problem = err.Error()
				m.say("%s, %s: %v", s.name, name, err)
				continue
			}
			to.CPU, to.Rate = append(to.CPU, c.cpu), append(to.Rate, c.rate)
			more := ""
			if s.rate > 0 {
				to.Sent, more = append(to.Sent, c.sent), fmt.Sprintf(", %.0f bytes/s sent", c.sent)
			}
			if l.Stamped {
				to.P50 = append(to.P50, ms(c.latency.P50))
				to.P99 = append(to.P99, ms(c.latency.P99))
				more += fmt.Sprintf(", p50 %.1f ms, p99 %.1f ms", ms(c.latency.P50), ms(c.latency.P99))
			}
			if l.Memory {
				to.Peak = append(to.Peak, c.peak)
				more = fmt.Sprintf(", %.0f MiB", c.peak)
			}
			m.say("%s, %s, %d of %d: %.0f ns a record, %.0f records/s%s",
				s.name, name, round+1, rounds, c.cpu, c.rate, more)
		}
	}
	return loads, nil
}

// profileFile returns the file for a reader's CPU profile, or "" for none.
func (o *options) profileFile(s *shape, reader string) string {
	switch {
	case o.profiles == "":
	case s.logEnd:
		return filepath.Join(o.profiles, s.name+"-"+strings.ReplaceAll(reader, " ", "-")+".pprof")
	case reader == dropInReader || reader == recordReader:
		return filepath.Join(o.profiles, s.name+".pprof")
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
			cells[2], cells[3] = fmt.Sprintf("%.3f", median(l.CPU)/1e3), fmt.Sprintf("%.3f", slices.Min(l.CPU)/1e3)
			cells[5] = fmt.Sprintf("%.2f M", median(l.Rate)/1e6)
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
			cells[2] = fmt.Sprintf("%.1f", median(l.CPU)*median(l.Rate)/1e7)
			cells[4] = fmt.Sprintf("%.1f", median(l.Sent)/1e3)
		}
		t.add(cells, l.Client, l.Problem)
	}
	return t
}

// franzPeer returns the franz-go reader whose handler does the same work.
func franzPeer(reader string) string {
	if readsValues(reader) {
		return franzValueReader
	}
	return franzReader
}

func readsValues(reader string) bool { return reader == valueReader || reader == franzValueReader }

// ratioCell formats a reader's figure as a multiple of franz-go's figure.
func ratioCell(loads []Load, reader string, figure func(*Load) []float64) string {
	if ratio, ok := medianRatio(loads, reader, franzPeer(reader), figure); ok {
		return fmt.Sprintf("%.2f ×", ratio)
	}
	return none
}
