package history

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/assignkit/assignkit/cli/internal/cluster/connect"
	"github.com/assignkit/assignkit/cli/internal/cluster/live"
	"github.com/assignkit/assignkit/cli/internal/cluster/stored"
	"github.com/assignkit/assignkit/cli/internal/history"
	"github.com/assignkit/assignkit/cli/internal/history/brokerlog"
	"github.com/assignkit/assignkit/cli/internal/input"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/report/page"
	"github.com/assignkit/assignkit/internal/format/trace"
	"github.com/assignkit/assignkit/internal/kafka/grouplog"
	"github.com/assignkit/assignkit/internal/suggest"
	"github.com/assignkit/assignkit/internal/words"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// findings holds everything that the command prints.
type findings struct {
	*history.History
	log     *logRead // nil if the command did not read from a cluster
	remarks []string

	snapshots []*history.Snapshot
	notes     []*history.Note
}

// logRead summarizes the records read from the group's partition of
// __consumer_offsets.
type logRead struct {
	stored.Log
	ofGroup   int            // number of records that belong to the group
	commits   int            // number of the group's records that are offset commits
	unknown   map[string]int // unrecognized records, by reason
	malformed int
}

func run(ctx context.Context, o *options) error {
	a := &findings{}
	if o.usesCluster() {
		read := func(client *connect.Client) error { return o.readGenerations(ctx, client, a) }
		if err := o.connect.Use(ctx, o.io.Err, read); err != nil {
			return err
		}
	}
	if err := o.readTraces(ctx, a); err != nil {
		return err
	}
	if err := o.readLogs(ctx, a); err != nil {
		return err
	}
	if len(a.snapshots)+len(a.notes) == 0 {
		return a.nothing(o.group)
	}
	var err error
	a.History, err = history.New(ctx, o.group, a.snapshots, a.notes)
	if err != nil {
		return err
	}
	a.remarkHistory()
	a.Keep(o.since.time(o.now()), o.last)
	if err := o.write(a); err != nil {
		return err
	}
	return o.print(a)
}

// readGenerations reads the group's generations from its partition of
// __consumer_offsets.
func (o *options) readGenerations(ctx context.Context, client *connect.Client, found *findings) error {
	cluster, names, err := live.Coordinators(ctx, client, []string{o.group})
	if err != nil {
		return err
	}

	// The partition count decides which partition stores the group. A missing
	// topic is no error, because logs and traces may still have a history.
	partitions := int32(len(cluster.Partitions))
	switch {
	case cluster.Unknown != nil && o.partitions == 0:
		return fmt.Errorf("%w; alternatively, give the partition count with --partitions", cluster.Unknown)
	case cluster.Unknown != nil:
		partitions = o.partitions
	case cluster.Hidden:
		found.remark("this cluster has groups but hides the topic %s, as some hosted services do; "+
			"use --broker-log, or record a trace in the consumer", grouplog.Topic)
		return nil
	case partitions == 0:
		found.remark("the topic %s is missing: either no group has used this cluster yet, or the cluster hides it",
			grouplog.Topic)
		return nil
	}

	records := history.NewRecords(o.group, 0)
	found.log = &logRead{unknown: map[string]int{}}
	partition := grouplog.Partition(o.group, partitions)
	found.log.Log, err = stored.Read(ctx, client, partition, func(e *stored.Entry) {
		found.log.add(e, o.group)
		records.Add(&e.Record, e.Time, e.Offset, e.Err)
	})
	if err != nil {
		return err
	}

	// The assignments of a KIP-848 group name topics only by their IDs.
	ids, err := live.TopicIDs(ctx, client, records.Topics())
	if err != nil {
		return err
	}
	for id, name := range ids {
		records.Name(id, name)
	}

	var dropped int
	found.snapshots, dropped = records.Snapshots()
	if dropped > 0 {
		found.remark("omitted the oldest %s: the history is too large", words.Count(dropped, "generation"))
	}
	found.remarkLog()

	if _, listed := slices.BinarySearch(names, o.group); !listed && len(found.snapshots) == 0 {
		if near := suggest.Nearest(o.group, names); near != "" {
			found.remark("did you mean group %q?", near)
		}
	}
	return nil
}

// add counts a record.
func (l *logRead) add(e *stored.Entry, group string) {
	if e.Record.Group == group {
		l.ofGroup++
		if e.Record.Kind == grouplog.Commit || e.Record.Kind == grouplog.LegacyCommit {
			l.commits++
		}
	}
	switch {
	case errors.Is(e.Err, grouplog.ErrUnknown):
		if len(l.unknown) < 100 || l.unknown[e.Err.Error()] > 0 {
			l.unknown[e.Err.Error()]++
		}
	case e.Err != nil:
		l.malformed++
	}
}

func (a *findings) remarkLog() {
	for _, what := range slices.Sorted(maps.Keys(a.log.unknown)) {
		a.remark("partition %d: skipped %s: %s; written by a newer Kafka version", a.log.Partition,
			words.Count(a.log.unknown[what], "record"), what)
	}
	if a.log.malformed > 0 {
		a.remark("partition %d: skipped %s that cannot be decoded",
			a.log.Partition, words.Count(a.log.malformed, "record"))
	}
}

// readTraces reads the consumer traces given with --trace.
func (o *options) readTraces(ctx context.Context, a *findings) error {
	sources := [][]*history.Snapshot{a.snapshots}
	for _, name := range o.traces {
		err := o.read(ctx, name, func(name string, in io.Reader) error {
			snapshots, notes, err := history.ReadTrace(name, in, o.group)
			sources, a.notes = append(sources, snapshots), append(a.notes, notes...)
			return err
		})
		if errors.Is(err, trace.ErrCut) {
			a.remark("%v; skipped", err)
		} else if err != nil {
			return err
		}
	}
	a.snapshots = history.Join(sources...)
	return nil
}

// readLogs reads broker logs. A rebalance reason in a broker log takes
// precedence over the reason in a member's trace.
func (o *options) readLogs(ctx context.Context, found *findings) error {
	if len(o.logs) == 0 {
		return nil
	}

	parsed := brokerlog.New(o.group, cmp.Or(o.zone.Location, time.UTC))
	for _, name := range o.logs {
		if err := o.read(ctx, name, parsed.Read); err != nil {
			return err
		}
	}

	if parsed.Unclear > 0 {
		found.remark("could not parse %s about the group in the logs, the first at %s",
			words.Count(parsed.Unclear, "line"), parsed.First)
	}
	if parsed.Undated > 0 {
		found.remark("%d of these had no timestamp in a known format, such as 2026-12-01 03:31:49", parsed.Undated)
	}
	if parsed.UnknownZone != "" {
		found.remark("times marked %s are read in the zone %s; name their zone with --log-zone, such as Europe/Berlin",
			parsed.UnknownZone, cmp.Or(o.zone.Location, time.UTC))
	}
	if parsed.YearAssumed {
		found.remark("timestamps without a year are assumed to be from the last twelve months")
	}

	notes := parsed.Notes()
	if parsed.Returns > 0 {
		found.remark("a static member returned %s, which by itself starts no rebalance",
			words.Count(parsed.Returns, "time"))
	}

	// Explain logs that show no rebalance, or that end during one.
	switch n := len(notes); {
	case n == 0 && parsed.Understood > 0:
		found.remark("the logs name no generation in %s about the group, only this: %s; give a longer excerpt",
			words.Count(parsed.Understood, "line"), parsed.Unplaced)
	case n == 0 && parsed.Unclear == 0 && parsed.Mentions > 0:
		found.remark("the logs have the group's name in %s, but show no rebalance of it",
			words.Count(parsed.Mentions, "line"))
	case n == 0 && parsed.Unclear == 0:
		found.remark("the logs do not mention the group (%s read)", words.Count(parsed.Lines, "line"))
	case n > 0 && !notes[n-1].Held && len(found.snapshots) == 0:
		found.remark("the rebalance to generation %d began at %s and does not complete in the logs",
			notes[n-1].Generation, stamp(notes[n-1].Time))
	}
	if !parsed.ByBroker && parsed.Lines > 0 {
		found.remark(
			"no line looks like a broker's; if this is a client's log, give the coordinator's server.log instead")
	}

	// The logs' notes go first, so that they take precedence over the traces'.
	found.notes = append(notes, found.notes...)
	return nil
}

// maxFile is the size limit of an input file, in bytes after decompression.
const maxFile = 4 << 30

func (o *options) read(ctx context.Context, name string, with func(name string, in io.Reader) error) error {
	s, err := input.Open(name, o.io.In)
	if err != nil {
		return err
	}
	defer func() { _ = s.Close() }() // the error is irrelevant, because the file was only read
	in, err := s.Limit(maxFile)
	if err != nil {
		return err
	}
	defer s.ShowProgress(o.io.Err, o.io.ErrTerminal)()
	return with(s.Name, input.Until(ctx, in))
}

// nothing returns an error that explains why no history was found.
func (a *findings) nothing(group string) error {
	text := fmt.Sprintf("found no history of group %q", group)
	if l := a.log; l != nil {
		where := fmt.Sprintf("%s-%d", grouplog.Topic, l.Partition)
		switch {
		case l.ofGroup == 0:
			text += fmt.Sprintf(": %s has no record of it among %d; the group never existed, or it was deleted and "+
				"compacted away", where, l.Records)
		case l.commits == l.ofGroup && live.ReportsOf(group, 0) != "":
			text += fmt.Sprintf(": it only stores the load reports of group %q", live.ReportsOf(group, 0))
		case l.commits == l.ofGroup:
			text += fmt.Sprintf(", only committed offsets (%s in %s); either its consumers assign partitions "+
				"manually, or its membership records were compacted away",
				words.Count(l.commits, "record"), where)
		default:
			text += fmt.Sprintf(": none of its %s in %s describes a generation", words.Count(l.ofGroup, "record"),
				where)
		}
	}
	return errors.New(strings.Join(append([]string{text}, a.remarks...), "\n"))
}

// remarkHistory adds remarks about anomalies in the whole history.
func (a *findings) remarkHistory() {
	first := a.Generations[0]
	initial := int32(1)
	if first.Protocol == history.Consumer {
		initial = 2 // in Kafka 4.3, the first join gives epoch 2
	}
	if first.Generation > initial && !first.Deleted {
		what := "the sources have nothing earlier"
		if a.log != nil {
			what = "earlier records were compacted away"
		}
		a.remark("the history starts at generation %d, %s: %s", first.Generation, stamp(first.Time), what)
	}

	backwards := 0
	var furthest time.Duration
	for _, g := range a.Generations {
		if g.Back > 0 {
			backwards++
			furthest = max(furthest, g.Back)
		}
	}
	if backwards > 0 {
		a.remark("%s with a timestamp earlier than the previous one, by up to %v; broker clocks differ or were set "+
			"back, so rows are in log order",
			words.Count(backwards, "generation"), furthest)
	}

	// A member appears in many generations, but counts once.
	problems := map[string]bool{}
	for _, g := range a.Generations {
		for _, m := range g.Members {
			if m.Problem != "" && len(problems) < 1000 {
				problems[m.ID] = true
			}
		}
	}
	if len(problems) > 0 {
		// Taking the lowest ID keeps the example the same in every run.
		id := slices.Min(slices.Collect(maps.Keys(problems)))
		a.remark("cannot decode the subscription or assignment of %s, such as %q",
			words.Count(len(problems), "member"), id)
	}
}

func (a *findings) remark(format string, args ...any) {
	a.remarks = append(a.remarks, fmt.Sprintf(format, args...))
}

// write writes the files requested with --save and --html.
func (o *options) write(a *findings) error {
	if o.save != "" {
		written := false
		err := output.WriteFile(o.save, func(w io.Writer) (err error) {
			written, err = o.writeTrace(w, a)
			return err
		})
		if err != nil {
			return fmt.Errorf("--save: %w", err)
		}
		if !written {
			a.remark("%s is empty: no generation has members with known subscriptions", o.save)
		}
	}
	if o.html == "" {
		return nil
	}
	d, err := o.page(a)
	if err != nil {
		return fmt.Errorf("--html: %w", err)
	}
	return page.WriteFile(o.html, d)
}

// writeTrace reports whether the trace has a line.
func (o *options) writeTrace(w io.Writer, a *findings) (written bool, err error) {
	var names trace.Anonymiser
	if o.anonymise {
		err = a.TraceLines(func(r *trace.Rebalance) error {
			names.Learn(r)
			return nil
		})
		if err != nil {
			return false, err
		}
	}

	lines := trace.NewWriter(w)
	err = a.TraceLines(func(r *trace.Rebalance) error {
		written = true
		if o.anonymise {
			r = names.Line(r)
		}
		return lines.Write(r)
	})
	return written, err
}

// page builds the HTML report, presenting each generation as a simulation step.
func (o *options) page(a *findings) (*page.Data, error) {
	r := &simulation.Result{Strategy: "recorded"}
	err := a.Groups(func(g *history.Generation, asked *strategy.Group, given *strategy.Assignment) error {
		// Metrics compare only two generations, so they miss the moves of a member
		// that has left, and count those of a cooperative group in another round.
		metrics := g.Metrics
		metrics.Voluntary = g.Voluntary
		metrics.Forced = g.Forced
		metrics.Placed = g.Placed

		if len(asked.Topics) > 0 || g.Voluntary+g.Forced > 0 {
			r.Steps = append(r.Steps, simulation.Step{
				Event: fmt.Sprintf("generation %d: %s", g.Generation, why(g, output.FullNames())),
				Group: asked, Assignment: *given, Metrics: metrics, Rounds: 1,
			})
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	d := &page.Data{Title: "History of " + a.Group, Command: o.io.Command(), Facts: append(sentences(a), a.remarks...)}
	d.Facts = append(d.Facts, flags(a, false)...)
	if len(r.Steps) > 0 {
		c, err := page.OfResults("", []*simulation.Result{r}, 1)
		if err != nil {
			return nil, err
		}
		d.Add(c)
	}
	return d, nil
}
