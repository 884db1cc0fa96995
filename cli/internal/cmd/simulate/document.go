package simulate

import (
	"context"
	"iter"
	"maps"
	"slices"

	"github.com/assignkit/assignkit/cli/internal/report/protocols"
	"github.com/assignkit/assignkit/internal/format/groupjson"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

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
		if len(list) == 0 || len(list) != len(cached.list) || &list[0] != &cached.list[0] {
			cached.list = list
			cached.text = append(groupjson.AppendString(cached.text[:0], id), ':')
			cached.text = groupjson.AppendPartitions(cached.text, list)
		}
		e.text = append(e.text, cached.text...)
	}
	e.text = append(e.text, '}')
}
