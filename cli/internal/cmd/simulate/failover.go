package simulate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/protosim"
	"github.com/assignkit/assignkit/cli/internal/report/page"
	"github.com/assignkit/assignkit/cli/internal/report/protocols"
	"github.com/assignkit/assignkit/cli/internal/source"
	"github.com/assignkit/assignkit/cli/internal/specs"
	"github.com/assignkit/assignkit/internal/guard"
	"github.com/assignkit/assignkit/internal/words"
	"github.com/assignkit/assignkit/simulation"
)

// A failover holds the results of crashing the coordinator in each phase of one
// rebalance, for one strategy and protocol.
type failover struct {
	strategy string
	protocol protosim.Protocol
	event    string
	results  []*protosim.FailoverResult
}

// runFailover runs the simulation for --failover.
func (o *options) runFailover(ctx context.Context, sim *runner, inputs []source.Case) error {
	if len(inputs) > 1 {
		return fmt.Errorf("--failover accepts only one case, but the input has %d", len(inputs))
	}

	if len(o.strategies) == 0 {
		sim.note(otherStrategyNote(&inputs[0]))
	}

	var all []failover
	for _, tested := range sim.strategies {
		crash := func(ctx context.Context, result *simulation.Result, _ []string) error {
			crashes, err := o.crashInEachPhase(ctx, sim, &inputs[0], tested, result)
			all = append(all, crashes...)
			return err
		}
		ctx := guard.ForStrategy(ctx, tested.Spec)
		if err := sim.simulator.Run(ctx, &inputs[0], tested.Strategy, crash); err != nil {
			return err
		}
	}

	if o.html != "" {
		if err := o.writeFailover(all, sim); err != nil {
			return err
		}
	}
	if o.format.Structured() {
		return o.printDocument(sim, "failover", failoverDocuments(all))
	}
	return o.printText(sim, o.appendFailover(nil, all))
}

// crashInEachPhase returns a failover for each protocol, in the first rebalance
// of a strategy's result.
func (o *options) crashInEachPhase(
	ctx context.Context, sim *runner, input *source.Case, tested candidate, result *simulation.Result,
) (all []failover, err error) {
	sim.note(kafkaRangeNote(ctx, tested, result))
	sim.note(dynamicJoinerNote(input, result))

	step := firstRebalance(result)
	if step == 0 {
		return nil, cmdutil.Usage("--failover needs a rebalance after the start; add an event such as --join 1")
	}
	if later := len(result.Steps) - 1 - step; later > 0 {
		sim.note("--failover takes the first rebalance, and leaves out " + words.Count(later, "later step") + ".")
	}

	// Replay that rebalance once for each protocol and phase, and crash the
	// coordinator in that phase.
	before := result.Step(step-1, simulation.Owners)
	for _, protocol := range o.failoverProtocols() {
		crashes := failover{strategy: tested.Spec, protocol: protocol, event: result.Steps[step].Event}
		cfg := o.protocols.Config
		cfg.Protocol = protocol
		for _, phase := range protosim.Phases() {
			crash, err := protosim.Failover(ctx, cfg, before.Group.Topics, tested.Assignor, before.Group.Members,
				protosim.ChangeOf(result, step, o.protocols.Crash),
				phase, cmp.Or(o.protocols.Takeover, protosim.DefaultTakeover))
			if errors.Is(err, protosim.ErrNoPhase) {
				continue // this rebalance never reaches the phase, so there is no crash to report
			}
			if err != nil {
				return nil, fmt.Errorf("--failover, %s, %s: %w", protocol, phase, err)
			}
			crashes.results = append(crashes.results, crash)
		}
		all = append(all, crashes)
	}
	return all, nil
}

// otherStrategyNote says if a real group does not use the default strategy,
// which --failover runs. Otherwise it returns "".
func otherStrategyNote(s *source.Case) string {
	if s.Origin == nil || s.Origin.Protocol == "" {
		return ""
	}

	// --protocol decides whether the rebalance is cooperative.
	if strings.TrimPrefix(s.Origin.Protocol, "cooperative-") == specs.Default {
		return ""
	}
	return fmt.Sprintf("The group's strategy is %s, but --failover runs %s. Choose with --strategy and --protocol.",
		output.Clean(s.Origin.Protocol), specs.Default)
}

// failoverProtocols returns the selected protocols; the default is cooperative.
func (o *options) failoverProtocols() []protosim.Protocol {
	if len(o.protocols.Protocols) == 0 {
		return []protosim.Protocol{protosim.Cooperative}
	}
	return o.protocols.Protocols
}

// firstRebalance returns the first step after the start that rebalances a
// non-empty group, or 0 if there is none.
func firstRebalance(r *simulation.Result) int {
	for i := 1; i < len(r.Steps); i++ {
		if r.Steps[i].Rounds > 0 && r.Steps[i-1].Metrics.Members > 0 && r.Steps[i].Metrics.Members > 0 {
			return i
		}
	}
	return 0
}

// phaseText describes how far the rebalance has got when the coordinator dies.
var phaseText = map[protosim.Phase]string{
	protosim.Noticed:    "no member knows",
	protosim.Heartbeats: "half are notified",
	protosim.Joins:      "half have joined",
	protosim.Stored:     "result is stored",
	protosim.Answers:    "half have synced",
}

// neverDies labels the row of the same rebalance without a crash.
const neverDies = "(never)"

// recoveredState describes the group state that the new coordinator loads.
func recoveredState(s *protosim.FailoverResult) string {
	return fmt.Sprintf("generation %d, %s", s.Read.Generation, words.Count(len(s.Read.Members), "member"))
}

func (o *options) appendFailover(dst []byte, all []failover) []byte {
	term := o.IO.Terminal()
	for i := range all {
		f := &all[i]
		if i > 0 {
			dst = append(dst, '\n')
		}
		dst = term.Line(dst, output.Bold, f.title())
		g := f.grid(o.format == output.Wide)
		if i == len(all)-1 || o.format == output.Wide {
			g.Legend = failoverLegend
		}
		dst = g.Append(dst, term)
		if o.format != output.Wide {
			continue
		}
		for _, s := range f.results {
			dst = append(dst, '\n')
			dst = term.Line(dst, output.Bold, "when "+phaseText[s.Phase]+":")
			dst = sequence(s).append(dst, term)
		}
	}
	if o.format != output.Wide {
		dst = append(term.Wrap(append(dst, '\n'), output.Cell{Text: "-o wide lists every request and response; " +
			"--html draws them", Style: output.Faint}), '\n')
	}
	return dst
}

func (f *failover) title() string {
	return fmt.Sprintf("%s, %s, %s: the coordinator dies", output.Clean(f.event), output.Clean(f.strategy), f.protocol)
}

// grid returns a row for each phase. A wide one has the other costs of JSON too.
func (f *failover) grid(wide bool) *output.Grid {
	g := &output.Grid{Columns: []output.Column{
		{Title: "DIES WHEN"}, {Title: "AFTER", Right: true}, {Title: "SUCCESSOR READS"},
		{Title: "SETTLED", Right: true}, {Title: "LONGEST GAP", Right: true}, {Title: "ENDS IN", Right: true},
	}}
	if wide {
		for _, title := range []string{"ROUNDS", "UNOWNED", "TWICE", "DISTURBED", "REQUESTS"} {
			g.Columns = append(g.Columns, output.Column{Title: title, Right: true})
		}
	}

	addRow := func(when string, after output.Cell, reads string, cost *protosim.Cost, ends string) {
		row := []output.Cell{
			{Text: when}, after, {Text: reads},
			protocols.SpanCell(cost.Settle), protocols.SpanCell(cost.LongestGap), {Text: ends},
			output.Figure(cost.Rounds), protocols.SpanCell(cost.Unowned), protocols.SpanCell(cost.Double),
			output.Figure(cost.Disturbed), output.Figure(cost.Requests),
		}
		g.Row(row[:len(g.Columns)]...)
	}

	for k, s := range f.results {
		if k == 0 {
			addRow(neverDies, output.Cell{}, "", &s.Calm, "")
		}
		ends := "generation " + strconv.Itoa(int(s.Final))
		addRow(phaseText[s.Phase], protocols.SpanCell(s.Died), recoveredState(s), &s.Cost, ends)
	}
	return g
}

// writeFailover writes the HTML report for --failover.
func (o *options) writeFailover(all []failover, sim *runner) error {
	data := &page.Data{
		Title: "Coordinator failover", Command: o.IO.Command(),
		Description: sim.group.Facts(), Doubts: o.doubts.Shown(), Facts: sim.notes,
	}
	for i := range all {
		crashes := &all[i]
		table := crashes.grid(true)
		table.Caption = crashes.title()
		table.Legend = failoverLegend
		data.Tables = append(data.Tables, *table)

		for _, crash := range crashes.results {
			title := fmt.Sprintf("%s, %s: %s", crashes.strategy, crashes.protocol, phaseText[crash.Phase])
			data.Sequences = append(data.Sequences, sequence(crash).drawn(title))
		}
	}

	return page.WriteFile(o.html, data)
}

// A failoverDocument is a failover in its JSON form.
type failoverDocument struct {
	Strategy string            `json:"strategy"`
	Protocol protosim.Protocol `json:"protocol"`
	Event    string            `json:"event"`
	Calm     protocols.Cost    `json:"undisturbed"`
	Phases   []phaseDocument   `json:"phases"`
}

type phaseDocument struct {
	Phase   protosim.Phase    `json:"phase"`
	Died    float64           `json:"died_ms"`
	State   string            `json:"state"`
	Reads   readDocument      `json:"successor_reads"`
	Cost    protocols.Cost    `json:"cost"`
	Final   int32             `json:"generation"`
	Members []witnessDocument `json:"members"`
}

type readDocument struct {
	Generation int32 `json:"generation"`
	Members    int   `json:"members"`
}

type witnessDocument struct {
	Member string                `json:"member"`
	Seen   []observationDocument `json:"seen"`
}

type observationDocument struct {
	At   float64 `json:"at_ms"`
	What string  `json:"what"`
}

func failoverDocuments(all []failover) []failoverDocument {
	list := make([]failoverDocument, len(all))
	for i := range all {
		f := &all[i]
		list[i] = failoverDocument{Strategy: f.strategy, Protocol: f.protocol, Event: f.event,
			Phases: []phaseDocument{}}
		for _, s := range f.results {
			list[i].Calm = protocols.Document(f.protocol, &s.Calm)
			d := phaseDocument{Phase: s.Phase, Died: protocols.Milliseconds(s.Died), State: s.State.String(),
				Reads: readDocument{s.Read.Generation, len(s.Read.Members)},
				Cost:  protocols.Document(f.protocol, &s.Cost), Final: s.Final}
			for _, w := range s.Members {
				seen := []observationDocument{}
				for _, observation := range w.Seen {
					seen = append(seen, observationDocument{protocols.Milliseconds(observation.At), observation.Text})
				}
				d.Members = append(d.Members, witnessDocument{w.Member, seen})
			}
			list[i].Phases = append(list[i].Phases, d)
		}
	}
	return list
}

// failoverLegend explains the columns of the failover tables.
var failoverLegend = output.Legend{
	"DIES WHEN":       "how far the rebalance has got when the coordinator dies",
	"AFTER":           "time from the change until the coordinator dies",
	"SUCCESSOR READS": "group state that the new coordinator loads from the log",
	"SETTLED":         "time from the change until the group is stable again",
	"LONGEST GAP":     "longest time that any partition went unprocessed",
	"ENDS IN":         "generation in which the group becomes stable",
	"ROUNDS":          "number of rebalances",
	"UNOWNED":         "time that partitions went unprocessed, summed over partitions",
	"TWICE":           "time that two members processed the same partition, summed",
	"DISTURBED":       "members that had to stop a partition, even if they got it back",
	"REQUESTS":        "requests sent by members, not counting routine heartbeats",
}
