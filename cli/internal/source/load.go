package source

import (
	"bufio"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/assignkit/assignkit/cli/internal/input"
	"github.com/assignkit/assignkit/cli/internal/membertable"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/source/replay"
	"github.com/assignkit/assignkit/internal/group/deploy"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// maxInput limits the bytes read from a scenario, a file of cases or an
// imported file. Everything parsed from these files stays in memory.
const maxInput = 64 << 20

// maxTrace limits the bytes read from a trace file. It can be large because
// most of a trace's content is not kept in memory.
const maxTrace = 1 << 30

// A Case is a loaded scenario, with the name that identifies it when the input
// has several.
type Case struct {
	Name     string
	Scenario simulation.Scenario
	Recorded *simulation.Result // the assignments recorded in a trace, or nil if unknown
	// Past is the group's history if the case comes from a trace, or else nil.
	// Past.Scenario does not include the events that flags add.
	Past      *replay.Past
	Anonymous *Spool  // the anonymised trace, if Options.Anonymise is set
	Origin    *Origin // nil unless the group is live or imported

	roles   deploy.Roles // see Roles
	counted bool         // a count gave the initial members, so their names are made up

	assumed     []string // for the description
	podsAssumed string   // likewise, or ""
}

// Load returns the cases that the command line names, at least one, with the
// events from its flags. It prints notes on the input to standard error, and
// leaves assumptions to [Case.Describe].
// A command that can read a cluster must call [Options.Close], even on failure.
func (o *Options) Load(ctx context.Context) ([]Case, error) {
	table, err := membertable.Open(o.MemberTable)
	if err != nil {
		return nil, err
	}
	inputs, err := o.source(ctx)
	for _, name := range slices.Sorted(maps.Keys(o.Signals)) {
		if err == nil {
			inputs, err = o.applySignal(name, inputs)
		}
	}
	if err != nil {
		return nil, err
	}

	for i := range inputs {
		scenario := &inputs[i].Scenario
		scenario.Compact = true
		scenario.NoDrain = inputs[i].neverDrains()
		if table.Table != nil {
			scenario.Describe = table.Cached()
		}

		o.inferSubscriptions(ctx, &inputs[i])
		inputs[i].assume(o.applyStatic(&inputs[i]))
		inputs[i].podsAssumed, err = o.applyPods(&inputs[i])
		if err != nil {
			return nil, err
		}

		// Clip makes append copy the events, which a trace's Past shares. Each
		// event is resolved after the earlier ones have been added.
		scenario.Events = slices.Clip(scenario.Events)
		for _, e := range o.Events {
			scenario.Events = append(scenario.Events, inputs[i].resolve(ctx, e))
		}
		o.applyDeploy(&inputs[i])

		if err := o.checkHostLabel(scenario); err != nil {
			return nil, err
		}
		if err := o.checkSubscriptions(scenario); err != nil {
			return nil, err
		}
		if err := o.checkCounts(ctx, &inputs[i]); err != nil {
			return nil, fmt.Errorf("%s%w", Prefix(inputs[i].Name), err)
		}

		// An empty group is fine if events may add topics or members.
		if len(scenario.Group.Topics) == 0 && len(scenario.Events) == 0 {
			return nil, fmt.Errorf("%sthe group has no topics to assign", Prefix(inputs[i].Name))
		}
		if len(scenario.Group.Members) == 0 && len(scenario.Events) == 0 && !o.AnyMembers {
			return nil, fmt.Errorf("%sthe group has no members to assign partitions to", Prefix(inputs[i].Name))
		}
	}

	if table.Table != nil {
		o.warnUnmatched(table.Table, inputs)
	}
	return inputs, nil
}

// warnUnmatched warns about entries of the member table that match neither an
// initial member nor a member named in a join event.
func (o *Options) warnUnmatched(table *membertable.Table, cases []Case) {
	var members []strategy.Member
	for _, c := range cases {
		members = append(members, c.Scenario.Group.Members...)
		for _, e := range c.Scenario.Events {
			if join, ok := e.(simulation.Join); ok {
				members = append(members, joiners(join)...)
			}
		}
	}
	if !slices.ContainsFunc(members, table.Matches) {
		o.Say(fmt.Sprintf("%s: %s matches none of the initial members; it goes by instance ID (see --static) and rack",
			o.IO.Name, output.Clean(o.MemberTable)))
	} else if warning := table.Unmatched(members); warning != "" {
		o.Say(o.IO.Name + ": " + output.Clean(warning) + " at the start")
	}
}

// Prefix returns "name: " as the prefix for errors about a case, or "" if the
// case has no name.
func Prefix(name string) string {
	if name == "" {
		return ""
	}
	return output.Clean(name) + ": "
}

func (o *Options) source(ctx context.Context) ([]Case, error) {
	switch {
	case o.FromCluster():
		return o.liveGroup(ctx)
	case o.Import != "":
		return o.read(o.Import, maxInput, o.importGroup)
	case o.Trace != "":
		return o.read(o.Trace, maxTrace, func(file string, in *bufio.Reader) ([]Case,
			error) {
			return o.replayTrace(ctx, file, in)
		})
	case o.File != "":
		return o.read(o.File, maxInput, o.readFile)
	}
	members := slices.Clone(o.Members)
	for i := range members {
		if o.Static && members[i].InstanceID == "" {
			members[i].InstanceID = members[i].ID
		}
	}
	group := strategy.Group{Topics: o.Topics, Members: members}
	return []Case{{Scenario: simulation.Scenario{Group: group, Hosts: o.hosts}, counted: o.counted}}, nil
}

// read opens a file, and calls f with the file's display name and a reader. The
// reader fails if the file exceeds the given number of bytes.
func (o *Options) read(name string, most int64, f func(file string, in *bufio.Reader) ([]Case, error)) ([]Case, error) {
	src, err := input.Open(name, o.IO.In)
	if err != nil {
		return nil, err
	}
	defer func() { _ = src.Close() }() // the error is irrelevant, because the file was only read
	limited, err := src.Limit(most)
	if err != nil {
		return nil, err
	}
	return f(src.Name, bufio.NewReaderSize(limited, 64<<10))
}
