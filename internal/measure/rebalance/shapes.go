package main

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/assignkit/assignkit/internal/stats"
	"github.com/assignkit/assignkit/internal/testkit/kafkatest"
)

// A shape is a kind of traffic for which the cost of reading is measured.
type shape struct {
	name, title string
	readers     []string // in the order of their turns
	records     int64    // in the backlog
	load        load     // without the fields that [runner.loadOf] sets
}

func (s shape) String() string { return s.name }

var backlogReaders = []string{
	franzReader, batchReader, recordReader, franzValueReader, valueReader,
	franzPoolsReader, reuseReader, reuseBatchReader,
}

var throughputShapes = []shape{
	{
		"throughput", "100 B, 8 partitions",
		[]string{
			franzReader, franzValueReader, saramaReader, batchReader, recordReader, loadReader, valueReader,
			franzPoolsReader, reuseReader, reuseBatchReader,
		},
		3_000_000, load{Partitions: 8, Size: 100},
	},
	{"throughput-1k", "1 KiB, 8 partitions", backlogReaders, 1_000_000, load{Partitions: 8, Size: 1024}},
	{
		"throughput-zstd", "1 KiB, zstd, 8 partitions", backlogReaders,
		500_000, load{Partitions: 8, Size: 1024, Zstd: true},
	},
	{
		"throughput-wide", "200 B, 2,000 partitions", backlogReaders,
		2_000_000, load{Partitions: 2000, Size: 200, Run: 100},
	},
}

func throughputTables(results []shapeResult) []table {
	return []table{
		shapeTable("records", results,
			ratioColumn("CPU: Run ÷ franz-go", recordReader, franzReader, usage.cpu),
			ratioColumn("throughput: Run ÷ franz-go", recordReader, franzReader, usage.rate),
			ratioColumn("CPU: RunBatches ÷ franz-go", batchReader, franzReader, usage.cpu),
			ratioColumn("CPU: Run ÷ Sarama", recordReader, saramaReader, usage.cpu),
			ratioColumn("CPU: MeasureLoad ÷ Run", loadReader, recordReader, usage.cpu)),
		shapeTable("records", results,
			ratioColumn("CPU, reading values: Run ÷ franz-go", valueReader, franzValueReader, usage.cpu),
			ratioColumn("with ReuseMessages: Run ÷ franz-go", reuseReader, franzValueReader, usage.cpu),
			ratioColumn("RunBatches ÷ franz-go", reuseBatchReader, franzValueReader, usage.cpu),
			ratioColumn("Run ÷ franz-go with pools", reuseReader, franzPoolsReader, usage.cpu)),
	}
}

// deliveriesShapes read a backlog of keyed records with transact, Workers and
// Poll, each beside franz-go doing the same work.
var deliveriesShapes = []shape{deliveriesShape(12), deliveriesShape(600)}

func deliveriesShape(partitions int32) shape {
	return shape{
		name: fmt.Sprint("deliveries-", partitions), title: fmt.Sprintf("200 B, %d partitions", partitions),
		readers: []string{
			franzTransactReader, transactReader, franzPlainPoolReader, workersReader, franzPollReader, pollReader,
		},
		records: 1_200_000, load: load{Partitions: partitions, Size: 190, Run: 250, Keyed: true},
	}
}

func deliveriesTables(results []shapeResult) []table {
	return []table{shapeTable("records", results,
		ratioColumn("CPU: transact ÷ franz-go", transactReader, franzTransactReader, usage.cpu),
		ratioColumn("Workers ÷ franz-go pool", workersReader, franzPlainPoolReader, usage.cpu),
		ratioColumn("Poll ÷ franz-go", pollReader, franzPollReader, usage.cpu))}
}

// dropInShapes run one program with Sarama's consumer group and with
// saramagroup's. Only the constructor differs.
var dropInShapes = []shape{dropInShape(1), dropInShape(8), dropInShape(64)}

func dropInShape(partitions int32) shape {
	return shape{
		name: fmt.Sprint("drop-in-", partitions), title: strconv.Itoa(int(partitions)),
		readers: []string{dropInBaseline, dropInReader},
		records: 2_000_000, load: load{Partitions: partitions, Size: 100, FromFirst: true},
	}
}

func dropInTables(results []shapeResult) []table {
	return []table{shapeTable("partitions", results,
		ratioColumn("CPU per record ÷ Sarama", dropInReader, dropInBaseline, usage.cpu),
		ratioColumn("throughput ÷ Sarama", dropInReader, dropInBaseline, usage.rate))}
}

// logEndShapes measure a consumer that keeps up with its producer.
var logEndShapes = []shape{
	logEndShape(500, "500 records/s"),
	logEndShape(5000, "5,000 records/s", fetchMinReader),
	{
		"log-end-backlog", "short backlog", []string{franzReader, recordReader},
		1_000_000, load{Partitions: 2000, Size: 500},
	},
}

func logEndShape(rate int, title string, more ...string) shape {
	first := []string{franzReader, franzPartitionReader, recordReader, franzPoolReader, workersReader}
	return shape{
		name: fmt.Sprint("log-end-", rate), title: title,
		readers: slices.Concat(first, more, []string{dropInBaseline, dropInReader}),
		// The window is a multiple of every client's commit interval.
		load: load{Partitions: 48, Size: 500, Rate: rate, WarmUp: 500 * time.Millisecond, Window: 5 * time.Second},
	}
}

// logEndTables has a row for each reader of each shape.
func logEndTables(results []shapeResult) []table {
	t := table{{"records", "reader", "rounds", "CPU per record, µs", "CPU ÷ peer", "p50, ms", "p99, ms"}}
	for _, s := range results {
		for _, reader := range s.readers {
			rounds := s.rounds[reader]
			p50, p99 := none, none
			if s.load.Rate > 0 {
				p50 = fmt.Sprintf("%.1f", stats.MedianOf(rounds, func(u usage) float64 { return ms(u.Latency.P50) }))
				p99 = fmt.Sprintf("%.1f", stats.MedianOf(rounds, func(u usage) float64 { return ms(u.Latency.P99) }))
			}
			cpu := fmt.Sprintf("%.1f", stats.MedianOf(rounds, usage.cpu)/1e3)
			t = append(t, []string{s.title, reader, strconv.Itoa(len(rounds)), cpu, s.peerRatio(reader), p50, p99})
		}
	}
	return []table{t}
}

// peerRatio formats a reader's CPU time as a multiple of its peer's.
func (s shapeResult) peerRatio(reader string) string {
	peer, label := franzReader, "franz-go"
	switch reader {
	case dropInReader, dropInBaseline:
		peer, label = dropInBaseline, "Sarama"
	case workersReader:
		peer, label = franzPoolReader, franzPoolReader
	}
	if reader == peer || s.rounds[peer] == nil {
		return none
	}
	return s.ratio(reader, peer, usage.cpu) + " " + label
}

// memoryShapes read a backlog more slowly than the brokers deliver it, so every
// client fills its buffers.
var memoryShapes = []shape{
	memoryShape(12, false), memoryShape(64, false), memoryShape(300, false),
	memoryShape(12, true), memoryShape(64, true), memoryShape(300, true),
}

var memoryColumns = []struct{ reader, head string }{
	{dropInBaseline, "Sarama"},
	{franzReader, "franz-go"},
	{dropInReader, "saramagroup"},
	{recordReader, "Run"},
	{reuseReader, "Run, reusing"},
	{batchReader, "RunBatches"},
	{reuseBatchReader, "RunBatches, reusing"},
	{transactReader, "transact"},
	{unlimitedReader, "Run without a limit"},
}

func memoryShape(partitions int32, zstd bool) shape {
	s := shape{
		name: fmt.Sprint("memory-", partitions), title: strconv.Itoa(int(partitions)),
		records: 600_000, load: load{Partitions: partitions, Size: 1024, Zstd: zstd, Run: 56, Memory: true},
	}
	if zstd {
		s.name += "-zstd"
		s.title += ", zstd"
	}
	for _, c := range memoryColumns {
		s.readers = append(s.readers, c.reader)
	}
	return s
}

// memoryTables has each reader's highest peak.
func memoryTables(results []shapeResult) []table {
	var columns []column
	for _, c := range memoryColumns {
		columns = append(columns, column{c.head, func(s shapeResult) string {
			if s.rounds[c.reader] == nil {
				return none
			}
			highest := slices.MaxFunc(s.rounds[c.reader], func(a, b usage) int { return cmp.Compare(a.Peak, b.Peak) })
			return fmt.Sprintf("%.0f", highest.Peak)
		}})
	}
	return []table{shapeTable("partitions", results, columns...)}
}

// A shapeResult holds a shape, with only the readers that ran, and each one's
// usage in each round.
type shapeResult struct {
	shape
	rounds map[string][]usage
}

// ratio divides one reader's figure by another's in each round, and formats the
// median of these ratios.
func (s shapeResult) ratio(reader, peer string, figure func(usage) float64) string {
	if s.rounds[reader] == nil || s.rounds[peer] == nil {
		return none
	}
	var ratios []float64
	for round, u := range s.rounds[reader] {
		ratios = append(ratios, figure(u)/figure(s.rounds[peer][round]))
	}
	return fmt.Sprintf("%.2f ×", stats.Median(ratios))
}

// A column is part of a table that has a row for each shape.
type column struct {
	head string
	cell func(shapeResult) string
}

func ratioColumn(head, reader, peer string, figure func(usage) float64) column {
	return column{head, func(s shapeResult) string { return s.ratio(reader, peer, figure) }}
}

func shapeTable(head string, results []shapeResult, columns ...column) table {
	t := table{{head}}
	for _, c := range columns {
		t[0] = append(t[0], c.head)
	}
	for _, s := range results {
		row := []string{s.title}
		for _, c := range columns {
			row = append(row, c.cell(s))
		}
		t = append(t, row)
	}
	return t
}

// readingBenchmark returns a benchmark that measures shapes one after the
// other.
func readingBenchmark(shapes []shape, brokers int, tables func([]shapeResult) []table) benchmark {
	measure := func(r *runner, ctx context.Context, cluster *kafkatest.Cluster) ([]table, error) {
		var results []shapeResult
		for _, s := range shapes {
			if !r.scenario.MatchString(s.name) {
				continue
			}
			measured, err := r.measureShape(ctx, cluster.Addrs(), s)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", s, err)
			}
			results = append(results, measured)
		}
		return tables(results), nil
	}
	return benchmark{scenarios: stringsOf(shapes), brokers: brokers, measure: measure}
}

// measureShape writes a shape's records, and runs each selected reader once per
// round.
func (r *runner) measureShape(ctx context.Context, brokers []string, s shape) (shapeResult, error) {
	measured := shapeResult{s, map[string][]usage{}}
	measured.readers = slices.DeleteFunc(slices.Clone(s.readers), func(name string) bool {
		return !r.reader.MatchString(name)
	})
	if len(measured.readers) == 0 {
		return measured, fmt.Errorf("-reader %s: no such reader; there are %s",
			&r.reader, strings.Join(s.readers, ", "))
	}

	workload := r.loadOf(s, brokers)
	if err := prepare(ctx, workload); err != nil {
		return measured, err
	}

	for round := range r.runs {
		for i, name := range measured.readers {
			// A new group has no committed offsets from an earlier run.
			workload.Group = fmt.Sprintf("%s-%d-%d", s, round, i)
			workload.Reader = name
			if r.profiles != "" {
				workload.Profile = filepath.Join(r.profiles, s.name+"-"+strings.ReplaceAll(name, " ", "-")+".pprof")
			}
			used, err := isolate(ctx, workload)
			if err != nil {
				return measured, fmt.Errorf("%s: %w", name, err)
			}
			measured.rounds[name] = append(measured.rounds[name], used)
			r.progress.Printf("%s, %s, %d of %d: %v", s, name, round+1, r.runs, used)
		}
	}
	return measured, nil
}

// serviceHeap stands for a service's own data, in MiB. Without it, the collector
// would run far more often for the client that keeps less memory.
const serviceHeap = 128

// loadOf completes a shape's load, except for the fields that differ between
// readers.
func (r *runner) loadOf(s shape, brokers []string) load {
	l := s.load
	l.Brokers = brokers
	l.Topic = s.name
	if !l.Memory { // there, only the client's own memory counts
		l.LiveHeap = int(r.liveHeap) << 20
	}
	if r.quick {
		s.records /= 200
		l.Partitions = min(l.Partitions, 50)
		l.WarmUp = 0
		l.Window = 200 * time.Millisecond
	}
	l.Each = s.records / int64(l.Partitions)
	return l
}
