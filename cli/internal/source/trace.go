package source

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"regexp"
	"strings"
	"time"

	"github.com/klauspost/compress/s2"

	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/cli/internal/judge"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/source/replay"
	"github.com/assignkit/assignkit/internal/format/trace"
	"github.com/assignkit/assignkit/internal/words"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// RecordedName is shown in place of a strategy's name for a trace's recorded
// assignments.
const RecordedName = "recorded"

// traceLine matches a line of a trace file. Unlike [trace.Is], it accepts other
// format versions, other kinds of lines, and keys in any order.
var traceLine = regexp.MustCompile(`^\s*\{\s*"v"\s*:\s*-?\d|"kind"\s*:\s*"rebalance"`)

func isTrace(in *bufio.Reader) bool {
	start, _ := in.Peek(in.Size())
	return traceLine.Match(start)
}

// importTrace reads a group's state after the last rebalance in a trace.
func (o *Options) importTrace(file string, text io.Reader) ([]Case, error) {
	if o.Subscriptions != "" {
		return nil, cmdutil.Usage("--subscriptions does not apply to a trace, which records the real subscriptions")
	}
	p, err := o.readPast(file, trace.Read(file, text), o.Group)
	if err != nil {
		return nil, err
	}
	o.Say(fmt.Sprintf("%s: group %s as of generation %d, recorded at %s; use --trace to replay the earlier generations",
		o.IO.Name, output.Clean(p.Group), p.Last, p.To.Format(time.RFC3339)))
	origin := &Origin{roles: p.Deploy}
	if n := len(p.Assignors); n > 0 {
		origin.Protocol = p.Assignors[n-1]
	}
	return []Case{{Scenario: simulation.Scenario{Group: p.Now}, Origin: origin}}, nil
}

// replayTrace turns a group's history into a scenario. It includes the recorded
// result for comparison, unless flags add further events.
func (o *Options) replayTrace(ctx context.Context, file string, text io.Reader) ([]Case, error) {
	var plain, anonymous Spool
	var names trace.Anonymiser
	lines := trace.Read(file, text)
	if o.Anonymise {
		lines = learning(&names, trace.Read(file, io.TeeReader(text, &plain)))
	}
	past, err := o.readPast(file, lines, o.Group)
	if err != nil {
		return nil, err
	}

	// Replay the anonymised copy, so that the output has no real names either.
	// The copy holds only this group, under a new name.
	if o.Anonymise {
		if err := names.Copy(&anonymous, file, plain.Open(), past.Group); err != nil {
			return nil, err
		}
		past, err = o.readPast(file, trace.Read(file, anonymous.Open()), "")
		if err != nil {
			return nil, err
		}
	}
	o.Say(o.IO.Name + ": " + PastNote(past))

	// The scenario is useful even if the recorded result cannot be shown.
	replayed := Case{Scenario: past.Scenario, Past: past, Anonymous: &anonymous}
	switch {
	case len(o.Events) > 0: // the trace has no result for added events
	case past.Answers == nil:
		o.Say(fmt.Sprintf("%s: cannot show the recorded result: an assignment is missing from the trace", o.IO.Name))
	default:
		replayed.Recorded, err = playBack(ctx, past)
		var runErr *simulation.RunError
		switch {
		case ctx.Err() != nil:
			return nil, ctx.Err()
		case errors.As(err, &runErr):
			o.Say(fmt.Sprintf("%s: cannot show the recorded result: the trace is inconsistent in step %d (%s): %s",
				o.IO.Name, runErr.Step, output.Clean(runErr.Event), output.Clean(runErr.Err.Error())))
		case err != nil:
			return nil, err
		}
	}
	return []Case{replayed}, nil
}

type traceLines = iter.Seq2[*trace.Rebalance, error]

// learning passes on the lines, after names has learned them.
func learning(names *trace.Anonymiser, lines traceLines) traceLines {
	return func(yield func(*trace.Rebalance, error) bool) {
		for r, err := range lines {
			if err == nil {
				names.Learn(r)
			}
			if !yield(r, err) {
				return
			}
		}
	}
}

// readPast reads a group's history from a trace. If group is "", the trace must
// contain only one group.
func (o *Options) readPast(file string, lines traceLines, group string) (*replay.Past, error) {
	p, err := replay.FromLines(file, lines, group)
	var other *replay.GroupError
	if errors.As(err, &other) && other.Wanted == "" && len(other.Groups) > 0 {
		return nil, cmdutil.Usage("%s; choose one with --group", output.Clean(other.Error()))
	}
	if err != nil {
		return nil, err
	}
	if o.Weights == "none" {
		unweigh(p)
	}
	if p.Cut != nil {
		o.Say(fmt.Sprintf("%s: %s; skipped", o.IO.Name, output.Clean(p.Cut.Error())))
	}
	return p, nil
}

// PastNote describes how much of the group's history the trace covers.
func PastNote(past *replay.Past) string {
	names := make([]string, len(past.Assignors))
	for i, name := range past.Assignors {
		names[i] = cmp.Or(output.Clean(name), "an unnamed assignor")
	}
	which := fmt.Sprintf("%d generations, %d to %d, from %s to %s",
		past.Generations, past.First, past.Last, past.From.Format(time.RFC3339), past.To.Format(time.RFC3339))
	if past.Generations == 1 {
		which = fmt.Sprintf("generation %d, at %s", past.Last, past.To.Format(time.RFC3339))
	}
	note := fmt.Sprintf("group %s: %s, assigned by %s", output.Clean(past.Group), which, strings.Join(names, ", "))

	// Lines that a consumer wrote have no source, and need no mention.
	var sources []string
	for _, source := range past.Sources {
		switch source {
		case "":
		case trace.SourceRecords:
			sources = append(sources, "a broker's stored records")
		default:
			sources = append(sources, "a broker's "+output.Clean(source))
		}
	}
	if len(sources) > 0 {
		note += "; reconstructed from " + strings.Join(sources, " and ")
	}

	if past.Backwards > 0 {
		note += fmt.Sprintf("; timestamps go backwards in %s, so they are ordered by generation number",
			words.Count(past.Backwards, "generation"))
	}
	if past.Missing > 0 {
		note += fmt.Sprintf("; %d in between are missing (no assignment, or the leader was not tracing), so their "+
			"changes appear in the next one", past.Missing)
	}
	return note
}

// unweigh removes all partition weights and lags.
func unweigh(p *replay.Past) {
	lists := [][]strategy.Topic{p.Now.Topics, p.Scenario.Group.Topics}
	for _, e := range p.Scenario.Events {
		if c, ok := e.(simulation.Change); ok {
			lists = append(lists, c.Topics)
		}
	}
	for _, topics := range lists {
		for i := range topics {
			weighNothing(&topics[i])
		}
	}
}

// playBack measures the assignments that a trace recorded.
func playBack(ctx context.Context, p *replay.Past) (*simulation.Result, error) {
	scenario := p.Scenario
	scenario.Compact = true
	r, err := simulation.PlayBack(ctx, &scenario, RecordedName, p.Answers)
	if err != nil {
		return nil, err
	}
	for i, step := range r.Expand(simulation.Owners) {
		judged := *step
		err = cmp.Or(ctx.Err(), judge.Recorded(&judged, p.Moments[i].Assignor))
		if err != nil {
			return nil, err
		}
		r.Steps[i].Metrics = judged.Metrics
	}
	return r, nil
}

// A Spool holds text in memory, compressed. A trace repeats its names so often
// that it shrinks to a small part. The zero value is empty.
type Spool struct {
	packed bytes.Buffer
	writer *s2.Writer
}

// Write appends text.
func (s *Spool) Write(text []byte) (int, error) {
	if s.writer == nil {
		s.writer = s2.NewWriter(&s.packed, s2.WriterConcurrency(1))
	}
	return s.writer.Write(text)
}

// Open returns a reader of all that has been written.
func (s *Spool) Open() io.Reader {
	if s.writer != nil {
		_ = s.writer.Flush() // writing to a buffer cannot fail
	}
	return s2.NewReader(bytes.NewReader(s.packed.Bytes()))
}
