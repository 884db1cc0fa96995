package bench

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"unicode/utf8"

	"github.com/assignkit/assignkit/bench"
	"github.com/assignkit/assignkit/cli/internal/input"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/internal/format/jsonread"
)

// A baseline indexes results by workload, strategy and seed.
type baseline struct {
	name  string // file name
	order []key  // the keys of the runs map, in input order
	runs  map[key]map[uint64]bench.Total

	missingInputs map[runID][]string
	records       map[runID]record
	otherTopics   map[runID]bool // see [comparing.inferTopics]
}

// key identifies a workload and a strategy.
type key struct{ workload, strategy string }

// A runID identifies a run.
type runID struct {
	key
	seed uint64
}

func newBaseline() *baseline {
	return &baseline{
		runs: map[key]map[uint64]bench.Total{}, missingInputs: map[runID][]string{}, records: map[runID]record{},
		otherTopics: map[runID]bool{},
	}
}

// add stores a result. It returns false if k already had a result for the seed.
func (b *baseline) add(k key, seed uint64, t bench.Total) bool {
	if b.runs[k] == nil {
		b.runs[k] = map[uint64]bench.Total{}
		b.order = append(b.order, k)
	}
	_, known := b.runs[k][seed]
	b.runs[k][seed] = t
	return !known
}

// seeds returns the seeds that both baselines have for k.
func (b *baseline) seeds(other *baseline, k key) []uint64 {
	common := slices.Sorted(maps.Keys(b.runs[k]))
	return slices.DeleteFunc(common, func(seed uint64) bool {
		_, ok := other.runs[k][seed]
		return !ok
	})
}

// readBefore reads the --compare file. It returns nil if the flag is not set.
func (o *options) readBefore() (*baseline, error) {
	if o.compare == "" {
		return nil, nil
	}
	src, err := input.Open(o.compare, o.io.In)
	if err != nil {
		return nil, err
	}
	defer func() { _ = src.Close() }() // the file was only read
	limited, err := src.Limit(maxInput)
	if err != nil {
		return nil, err
	}
	return readBaseline(src.Name, limited)
}

// notSaved stands for a figure that a baseline lacks.
const notSaved = -1

// alwaysSaved lists the figures that every release saves.
var alwaysSaved = []string{
	"unassigned", "steps", "voluntary", "voluntary_minimum", "excess", "forced", "placed", "skew", "regret_ratio",
	"max", "min", "cv", "regret", "topic_skew", "rounds", "follow_ups", "disturbed", "rack_misses",
}

// zeroIfAbsent lists the figures that JSON may omit if they are 0. Add none: an
// older baseline would seem to have a 0.
var zeroIfAbsent = []string{"policy_violations", "misplaced", "stopped", "policy_regret", "policy_excess"}

// A savedTotal is a total in a file. A figure that is null or absent there is
// notSaved.
type savedTotal struct{ bench.Total }

func (s *savedTotal) UnmarshalJSON(text []byte) error {
	var saved map[string]any
	if err := json.Unmarshal(text, &saved); err != nil {
		return err
	}
	policy, _ := saved["policy"].(map[string]any)
	for name, value := range policy {
		saved[policyPrefix+name] = value
	}
	fields := fieldsOf(&s.Total)
	for _, f := range allFigures() {
		_, present := saved[f.name]
		switch field := fields[f.name]; {
		case f.kind == cost: // 0 already means that it was not measured
		case !present && slices.Contains(zeroIfAbsent, f.name):
		case field.CanInt():
			field.SetInt(notSaved)
		case field.CanFloat():
			field.SetFloat(notSaved)
		}
	}
	return json.Unmarshal(text, &s.Total)
}

// totals returns the results of k for the seeds.
func (b *baseline) totals(k key, seeds []uint64) []bench.Total {
	list := make([]bench.Total, len(seeds))
	for i, seed := range seeds {
		list[i] = b.runs[k][seed]
	}
	return list
}

// readBaseline reads the output of -o json. It ignores unknown fields, which a
// later version may have added.
func readBaseline(name string, in io.Reader) (*baseline, error) {
	saved := newBaseline()
	saved.name = name

	lines := input.NewObjects(in, maxInput)
	for {
		text, err := lines.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		fail := func(format string, args ...any) (*baseline, error) {
			return nil, fmt.Errorf("%s:%d: %w", name, lines.Number, fmt.Errorf(format, args...))
		}
		if err != nil {
			return fail("%w", err)
		}
		if !utf8.Valid(text) { // json.Unmarshal would replace the bytes
			return fail("the result is not UTF-8; save the file as UTF-8")
		}

		// Pointers tell a missing field from a zero value, such as seed 0.
		var result struct {
			Workload *string     `json:"workload"`
			Strategy *string     `json:"strategy"`
			Seed     *uint64     `json:"seed"`
			Total    *savedTotal `json:"total"`
			Missing  []string    `json:"missing_inputs"`
			record
		}
		if err := json.Unmarshal(text, &result); err != nil {
			return fail("not a result from bench -o json: %w", jsonread.Unquoted(err))
		}
		if result.Workload == nil || result.Strategy == nil || result.Seed == nil || result.Total == nil {
			return fail("not a result from bench -o json: workload, strategy, seed or total is missing")
		}

		id := runID{key{*result.Workload, *result.Strategy}, *result.Seed}
		isNew := saved.add(id.key, id.seed, result.Total.Total)
		if !isNew {
			return fail("duplicate result for %s, %s, seed %d",
				output.Clean(id.workload), output.Clean(id.strategy), id.seed)
		}
		saved.missingInputs[id] = result.Missing
		saved.records[id] = result.record
	}

	if len(saved.order) == 0 {
		return nil, fmt.Errorf("%s: no results found", name)
	}
	return saved, nil
}
