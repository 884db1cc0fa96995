package bench

import (
	"encoding/csv"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/assignkit/assignkit/bench"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/report/description"
	"github.com/assignkit/assignkit/cli/internal/report/verdict"
	"github.com/assignkit/assignkit/cli/internal/source"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/strategy"
)

// writer chooses how results are printed.
func (o *options) writer(s *bench.Suite, before *baseline) writer {
	switch {
	case before != nil:
		return &comparing{options: o, suite: s, before: before, after: newBaseline()}
	case o.format == output.JSON:
		return &jsonLines{options: o}
	case o.format == csvFormat:
		return &csvLines{out: csv.NewWriter(o.io.Out), steps: o.steps, time: o.time, own: o.own}
	}
	return &tables{options: o, suite: s}
}

// jsonLines prints each result as a JSON line as soon as it arrives.
type jsonLines struct {
	options *options
}

// line is a result in its JSON form.
type line struct {
	bench.Result
	Failed *[]verdict.Document `json:"failed,omitempty"` // nil if there are no assertions
	Doubts []string            `json:"doubts,omitempty"`

	record
	Description *description.Group  `json:"description,omitempty"`
	Own         *source.OwnStrategy `json:"own_strategy,omitempty"`
}

func (l *jsonLines) result(r *bench.Result) error {
	doc := line{Result: *r, Doubts: r.Doubts, record: l.options.recordOf(r.Strategy)}
	doc.Own = l.options.own.modelOf(r.Strategy)
	doc.Description = l.options.own.described()
	if !l.options.steps {
		doc.Steps = nil
	}
	if r.Asserted != nil {
		doc.Failed = new(verdict.Documents(r.Failed))
	}
	return output.PrintValue(l.options.io.Out, output.JSON, &doc)
}

func (l *jsonLines) end() error { return nil }

// csvLines prints a row for each result, or for each of its steps.
type csvLines struct {
	out         *csv.Writer
	steps, time bool
	titled      bool
	own         *ownGroup // nil unless the group is the user's
}

func (l *csvLines) result(r *bench.Result) error {
	columns := l.columns()
	groupColumns, groupCells := l.own.csvColumns(r.Strategy)
	var rows [][]string
	if !l.titled {
		l.titled = true
		rows = append(rows, slices.Concat(columns, groupColumns))
	}
	for _, cells := range l.records(r) {
		row := make([]string, len(columns))
		for i, name := range columns {
			row[i] = cells[name]
		}
		rows = append(rows, append(row, groupCells...))
	}
	return l.out.WriteAll(rows)
}

// columns returns the names of the columns to print.
func (l *csvLines) columns() []string {
	names := totalColumns
	if l.steps {
		names = stepColumns
	}
	if l.time {
		return names
	}
	costs := fieldsOf(&bench.Cost{})
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return costs[name].IsValid() })
}

// records returns the cells of each row, by column name.
func (l *csvLines) records(r *bench.Result) (list []map[string]string) {
	if !l.steps {
		cells := csvCells(r, &r.Total, r.Total.Policy)
		names, values := deployColumns(r.Deploys)
		for i, name := range names {
			cells[name] = values[i]
		}
		return append(list, cells)
	}
	for i := range r.Steps {
		cells := csvCells(r, &r.Steps[i], r.Steps[i].Metrics.Policy)
		cells["step"] = strconv.Itoa(i)
		list = append(list, cells)
	}
	return list
}

// csvCells formats a total or a step of r. A zero policy has empty cells.
func csvCells(r *bench.Result, of any, policy strategy.PolicyMetrics) map[string]string {
	cells := map[string]string{
		"workload": csvText(r.Workload), "strategy": csvText(r.Strategy), "seed": strconv.FormatUint(r.Seed, 10),
	}
	for name, value := range fieldsOf(of) {
		switch {
		case strings.HasPrefix(name, policyPrefix) && policy == (strategy.PolicyMetrics{}):
			cells[name] = ""
		case value.Kind() == reflect.String:
			cells[name] = csvText(value.String())
		default:
			cells[name] = fmt.Sprint(value.Interface())
		}
	}
	return cells
}

// csvColumns returns the last columns of a strategy's rows, or none if g is
// nil.
func (g *ownGroup) csvColumns(spec string) (names, values []string) {
	if g == nil {
		return nil, nil
	}
	group := &g.Scenario.Group

	names = []string{"group", "group_members", "group_partitions", "own_strategy"}
	return names, []string{
		csvText(group.Name), strconv.Itoa(len(group.Members)), strconv.Itoa(partitionlist.Total(group.Topics)),
		strconv.FormatBool(g.modelOf(spec) != nil),
	}
}

// csvText escapes text, so that a spreadsheet does not run it as a formula and
// no control characters reach a terminal.
func csvText(text string) string {
	if text == "" {
		return ""
	}
	if strings.ContainsAny(text[:1], "=+-@\t\r") {
		text = "'" + text
	}
	return output.Clean(text)
}

func (l *csvLines) end() error { return nil }

// The CSV columns of a run and of a step. Scripts may select them by position,
// so a new column goes at the end.
var (
	totalColumns = []string{
		"workload", "strategy", "seed", "steps", "rounds", "follow_ups", "most_rounds", "voluntary",
		"voluntary_minimum", "excess", "forced", "placed", "disturbed", "max", "min", "skew", "cv", "regret",
		"regret_ratio", "bound", "topic_skew", "unassigned", "rack_misses", "misplaced", "stopped", "ns", "allocs",
		"bytes", "leader_rack_misses", "policy_balances", "policy_constrained", "policy_violations", "policy_max",
		"policy_min", "policy_skew", "policy_known", "policy_regret", "policy_regret_ratio",
		"policy_voluntary_minimum", "policy_excess", "policy_bound", "deploy_partitions", "deploy_moves",
		"deploy_moves_with_revisions", "deploy_cooperative_form", "fallbacks", "policy_split", "intended",
	}
	stepColumns = []string{
		"workload", "strategy", "seed", "step", "event", "at", "by", "members", "partitions", "unassigned", "max",
		"min", "mean", "skew", "cv", "jain", "regret", "regret_ratio", "bound", "topic_skew", "voluntary",
		"voluntary_minimum", "excess", "forced", "placed", "rack_misses", "misplaced", "moved", "rounds",
		"disturbed", "stopped", "ns", "allocs", "bytes", "leader_rack_misses", "policy_balances",
		"policy_constrained", "policy_violations", "policy_max", "policy_min", "policy_skew", "policy_known",
		"policy_regret", "policy_regret_ratio", "policy_voluntary_minimum", "policy_excess", "policy_bound",
		"fallback", "policy_split", "intended",
	}
)

// policyPrefix begins the names of a policy's own figures.
const policyPrefix = "policy_"

// fieldsOf flattens the struct that ptr points to. Its keys are the fields'
// JSON names, which also name columns and figures.
func fieldsOf(ptr any) map[string]reflect.Value {
	fields := map[string]reflect.Value{}
	addFields(fields, "", reflect.ValueOf(ptr).Elem())
	return fields
}

func addFields(fields map[string]reflect.Value, prefix string, v reflect.Value) {
	for field, value := range v.Fields() {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		switch {
		case name == "policy":
			addFields(fields, policyPrefix, value)
		case value.Kind() == reflect.Struct:
			addFields(fields, prefix, value)
		default:
			fields[prefix+name] = value
		}
	}
}
