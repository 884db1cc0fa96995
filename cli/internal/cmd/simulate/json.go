package simulate

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"iter"
	"maps"
	"slices"
	"strconv"

	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/report"
	"github.com/assignkit/assignkit/cli/internal/report/protocols"
	"github.com/assignkit/assignkit/cli/internal/source"
	"github.com/assignkit/assignkit/internal/alias"
	"github.com/assignkit/assignkit/internal/format/groupjson"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// printJSON runs all cases and then prints one document.
func (o *options) printJSON(ctx context.Context, sim *runner, inputs []source.Case) error {
	var doc document
	var notes []string
	doc.last = append(doc.last, `{"results":[`...)
	first := true
	for i := range inputs {
		cases, err := sim.run(ctx, &inputs[i])
		if err != nil {
			return err
		}
		for _, note := range cases.notes(output.FullNames()) {
			notes = append(notes, source.Prefix(cases.name)+note)
		}

		for k, result := range cases.results {
			if !first {
				doc.last = append(doc.last, ',')
			}
			first = false
			if err := doc.result(ctx, cases.name, result, sim.candidateOf(result), cases.findings[k]); err != nil {
				return err
			}
		}
	}
	doc.last = append(doc.last, ']')

	doubts := o.doubts.All()
	notes = append(notes, sim.notes...)
	groupErr := doc.field("description", sim.group, sim.group != nil)
	doubtsErr := doc.field("doubts", doubts, doubts != nil)
	notesErr := doc.field("notes", notes, notes != nil)
	adviceErr := doc.field("advice", sim.advice, sim.advice != nil)
	if err := errors.Join(groupErr, doubtsErr, notesErr, adviceErr); err != nil {
		return err
	}
	doc.last = append(doc.last, "}\n"...)

	// The files come first, so that nothing is printed if writing one fails.
	if err := o.finish(ctx, sim); err != nil {
		return err
	}
	return output.Stream(o.IO.Out, o.format, doc.parts(ctx))
}

// field adds a field to the open object, unless it is absent.
func (d *document) field(name string, value any, present bool) error {
	if !present {
		return nil
	}

	text, err := output.EncodeJSON(value)
	if err != nil {
		return err
	}
	d.last = append(d.last, `,"`+name+`":`...)
	d.last = append(d.last, bytes.TrimSpace(text)...)
	return nil
}

// result encodes a result. The other arguments are optional, and each adds
// fields.
func (d *document) result(
	ctx context.Context, name string, result *simulation.Result, tested candidate, found findings,
) error {
	d.last = append(d.last, '{')
	if name != "" {
		d.last = groupjson.AppendString(append(d.last, `"case":`...), name)
		d.last = append(d.last, ',')
	}
	d.last = groupjson.AppendString(append(d.last, `"strategy":`...), result.Strategy)
	if tested.rejected != "" {
		d.last = groupjson.AppendString(append(d.last, `,"rejected":`...), tested.rejected)
	}
	if err := d.field("own_strategy", tested.own, tested.own != nil); err != nil {
		return err
	}

	d.last = append(d.last, `,"steps":[`...)
	if err := d.addSteps(ctx, result, found.costs); err != nil {
		return err
	}
	d.last = append(d.last, ']')

	load := measureLoad(result)
	err := errors.Join(
		d.field("total", report.Sum(result.Steps[1:]), true),
		d.field("load", load, load != nil),
		d.field("deploys", found.deploys, found.deploys != nil),
		d.field("chance", found.chance, found.chance != nil),
		d.field("hosts", found.hosts, found.hosts != nil),
	)
	if err != nil {
		return err
	}

	// An empty list means that all assertions hold, and nil that there are
	// none.
	if found.failed.Reported != nil {
		d.last = appendFailures(d.last, found.failed.Reported)
	}
	err = d.field("explanation", found.explained, found.explained != nil)
	d.last = append(d.last, '}')
	return err
}

func appendFailures(dst []byte, failed []simulation.Failure) []byte {
	dst = append(dst, `,"failed":[`...)
	for i := range failed {
		if i > 0 {
			dst = append(dst, ',')
		}
		f := &failed[i]
		dst = strconv.AppendInt(append(dst, `{"step":`...), int64(f.Step), 10)
		dst = groupjson.AppendString(append(dst, `,"event":`...), f.Event)
		dst = groupjson.AppendString(append(dst, `,"assert":`...), f.Source)
		dst = groupjson.AppendString(append(dst, `,"problem":`...), f.Problem)
		dst = append(dst, '}')
	}
	return append(dst, ']')
}

// writeStep encodes a step, with its cost under each simulated protocol.
func (e *stepEncoder) writeStep(step *simulation.Step, costs []protocols.Cost) error {
	e.text = groupjson.AppendString(append(e.text, `{"event":`...), step.Event)
	e.text = append(e.text, `,"assignment":`...)
	e.assignment(step.Assignment.Members)

	e.text = append(e.text, `,"moved":[`...)
	for i := range step.Moved {
		if i > 0 {
			e.text = append(e.text, ',')
		}
		e.text = appendMove(e.text, &step.Moved[i])
	}

	metrics, err := json.Marshal(step.Metrics)
	if err != nil {
		return err
	}
	e.text = append(append(e.text, `],"metrics":`...), metrics...)
	e.text = groupjson.AppendUnassigned(append(e.text, `,"unassigned":`...), step.Assignment.Unassigned)
	e.text = groupjson.AppendIntended(e.text, step.Assignment.Unassigned)
	e.text = strconv.AppendInt(append(e.text, `,"rounds":`...), int64(step.Rounds), 10)

	if idle := report.Idle(step); idle > 0 {
		e.text = strconv.AppendInt(append(e.text, `,"idle":`...), int64(idle), 10)
	}
	e.text = groupjson.AppendStopped(e.text, &step.Assignment)
	if step.Fallback != "" {
		e.text = groupjson.AppendString(append(e.text, `,"fallback":`...), step.Fallback)
	}
	if len(costs) > 0 {
		text, err := json.Marshal(costs)
		if err != nil {
			return err
		}
		e.text = append(append(e.text, `,"protocols":`...), text...)
	}
	e.text = append(e.text, '}')
	return nil
}

func appendMove(dst []byte, m *simulation.Move) []byte {
	dst = groupjson.AppendString(append(dst, `{"topic":`...), m.Topic)
	dst = strconv.AppendInt(append(dst, `,"partition":`...), int64(m.Partition), 10)
	dst = groupjson.AppendString(append(dst, `,"from":`...), m.From)
	dst = append(dst, `,"to":`...)
	if m.To == "" { // the partition became unassigned
		dst = append(dst, "null"...)
	} else {
		dst = groupjson.AppendString(dst, m.To)
	}
	dst = groupjson.AppendString(append(dst, `,"kind":`...), m.Kind.String())
	return append(dst, '}')
}

// printDocument prints a document with one field, and the group's description,
// the doubts and the notes.
func (o *options) printDocument(r *runner, field string, value any) error {
	fields := map[string]any{field: value}
	if r.group != nil {
		fields["description"] = r.group
	}
	if doubts := o.doubts.All(); doubts != nil {
		fields["doubts"] = doubts
	}
	if r.notes != nil {
		fields["notes"] = r.notes
	}

	doc, err := json.Marshal(fields)
	if err != nil {
		return err
	}
	return output.Print(o.IO.Out, o.format, doc)
}

// chunk is the size at which a document begins a new buffer. A single buffer
// would be copied each time it grew.
const chunk = 1 << 20

// A document is JSON that is printed only once all runs have succeeded. The
// steps of a long result take less memory as they are than as text, so they are
// encoded during the printing.
type document struct {
	sections []section
	last     []byte // the text after the sections
}

// A section is text, and then the steps of a result.
type section struct {
	text   []byte
	result *simulation.Result // may be nil
	costs  []protocols.Costs
}

// addSteps adds the steps of a result, with commas between them.
func (d *document) addSteps(ctx context.Context, result *simulation.Result, costs []protocols.Costs) error {
	// A short result has only whole steps, which are larger than their text.
	if len(result.Steps) > 2 {
		d.sections = append(d.sections, section{text: slices.Clone(d.last), result: result, costs: costs})
		d.last = d.last[:0]
		return nil
	}

	for text, err := range encodeSteps(ctx, result, costs) {
		if err != nil {
			return err
		}
		d.last = append(d.last, text...)
	}
	if len(d.last) >= chunk {
		d.sections = append(d.sections, section{text: d.last})
		d.last = nil
	}
	return nil
}

// parts returns the document as [output.Stream] takes it.
func (d *document) parts(ctx context.Context) iter.Seq2[[]byte, error] {
	return func(yield func([]byte, error) bool) {
		for _, s := range d.sections {
			if !yield(s.text, nil) {
				return
			}
			if s.result == nil {
				continue
			}
			for text, err := range encodeSteps(ctx, s.result, s.costs) {
				if !yield(text, err) {
					return
				}
			}
		}
		yield(d.last, nil)
	}
}

// encodeSteps returns the JSON of each step, after a comma unless it is the
// first. It reuses its buffer.
func encodeSteps(ctx context.Context, result *simulation.Result, costs []protocols.Costs) iter.Seq2[[]byte, error] {
	return func(yield func([]byte, error) bool) {
		encoder := stepEncoder{written: map[string]*written{}}
		for i, step := range result.Expand(simulation.Moves) {
			encoder.text = encoder.text[:0]
			if i > 0 {
				encoder.text = append(encoder.text, ',')
			}

			err := ctx.Err()
			if err == nil {
				err = encoder.writeStep(step, protocols.Documents(costs, i))
			}
			if !yield(encoder.text, err) || err != nil {
				return
			}
		}
	}
}

// A stepEncoder encodes the consecutive steps of one result.
type stepEncoder struct {
	text    []byte
	written map[string]*written // by member id
}

// written caches the JSON for a member's partitions. An unchanged list shares
// its memory between steps, so comparing addresses detects a cache hit.
type written struct {
	list []strategy.TopicPartitions
	text []byte
}

// assignment produces the same JSON as [groupjson.AppendAssignment], but reuses
// the encoding of unchanged members.
func (e *stepEncoder) assignment(members map[string][]strategy.TopicPartitions) {
	e.text = append(e.text, '{')
	for i, id := range slices.Sorted(maps.Keys(members)) {
		if i > 0 {
			e.text = append(e.text, ',')
		}

		cached := e.written[id]
		if cached == nil {
			cached = &written{}
			e.written[id] = cached
		}
		list := members[id]
		if len(list) == 0 || !alias.Same(list, cached.list) {
			cached.list = list
			cached.text = append(groupjson.AppendString(cached.text[:0], id), ':')
			cached.text = groupjson.AppendPartitions(cached.text, list)
		}
		e.text = append(e.text, cached.text...)
	}
	e.text = append(e.text, '}')
}
