package source

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/assignkit/assignkit/cli/internal/cluster/live"
	"github.com/assignkit/assignkit/cli/internal/iostreams"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// FromCluster reports whether the group is to be read from a running cluster.
// The brokers may come from the environment.
func (o *Options) FromCluster() bool {
	return o.Connect.Given() ||
		o.Group != "" && o.Import == "" && o.Trace == "" && o.File == "" && o.Topics == nil && o.Members == nil
}

// liveGroup reads the group from a cluster.
func (o *Options) liveGroup(ctx context.Context) ([]Case, error) {
	client, err := o.Connect.Dial(ctx, o.IO.Err)
	if err != nil {
		return nil, err
	}
	// The client stays open for MeasureRates; see [Options.Close].
	o.client = client

	described, err := live.Read(ctx, client, o.Group, live.Options{Load: true})
	if err != nil {
		return nil, err
	}
	if err := o.checkLive(described); err != nil {
		return nil, err
	}

	group := described.Strategy()
	notes := o.liveNotes(described, &group)
	for _, remark := range described.Remarks {
		o.Say(fmt.Sprintf("%s: group %s: %s", o.IO.Name, output.Clean(described.Name), output.Clean(remark)))
	}

	origin := &Origin{
		Protocol: described.Protocol, BrokerAssigned: described.Type == live.Consumer, Clients: map[string]string{},
		LoadErr: described.LoadErr, HasPolicy: described.HasPolicy(), roles: described.Deploy,
		unknownLags: described.UnknownLags(), brokers: client.Name(), notes: notes, Policies: map[string]int{},
	}
	for _, m := range described.Members {
		origin.addClient(m.ID, m.InstanceID, m.ClientID, m.Host)
		if m.Policy != "" {
			origin.Policies[m.Policy]++
		}
	}

	// Only the group's own assignor can decode the members' user data.
	scenario := simulation.Scenario{Group: group, Eager: described.Eager}
	if described.Type == live.Classic {
		scenario.UserDataFor = described.Protocol
	}

	loaded := Case{Scenario: scenario, Origin: origin}
	loaded.assume(o.joinerAssumption(&group))
	if described.MayBeEager && !loaded.neverDrains() {
		loaded.assume("members do not run a cooperative strategy eagerly (their last joins leave that open)")
	}
	return []Case{loaded}, nil
}

// Close closes the connection that [Options.Load] leaves open for
// [Options.MeasureRates]. Dialling twice would fail if a secret comes from a pipe.
func (o *Options) Close() {
	if o.client != nil {
		_ = o.client.Close() // nothing was written, so the error does not matter
		o.client = nil
	}
}

// Say writes a note to standard error.
func (o *Options) Say(note string) { Say(o.IO, note) }

// Say writes a note to standard error, wrapped to the terminal's width.
func Say(streams *iostreams.Streams, note string) {
	fmt.Fprintf(streams.Err, "%s\n", output.Terminal{Width: streams.Width}.Wrap(nil, output.Cell{Text: note}))
}

// take applies --weights to a group. It returns a note if loads are then lags.
func (o *Options) take(g *strategy.Group) (notes []string) {
	for i := range g.Topics {
		t := &g.Topics[i]
		if o.Weights == "none" {
			weighNothing(t)
		}
		if t.Weights != nil && (o.Weights != "" || !o.Counts) {
			notes = []string{"loads are lags, which a strategy may not balance (--weights none uses counts as loads)"}
		}
	}
	return notes
}

// weighNothing removes a topic's weights and lags. It copies the signal map
// first, because other topics may share the map.
func weighNothing(t *strategy.Topic) {
	t.Weights = nil
	if _, some := t.Signals[strategy.SignalLag]; some {
		t.Signals = maps.Clone(t.Signals)
		delete(t.Signals, strategy.SignalLag)
	}
}

// liveNotes applies --weights to group, and returns the notes on its lags and
// its measured load.
func (o *Options) liveNotes(described *live.Group, group *strategy.Group) (notes []string) {
	if n := described.UnknownLags(); n > 0 {
		notes = append(notes, fmt.Sprintf("partitions with unknown lag: %d", n))
	}

	lagNotes := o.take(group)
	if described.Load == nil {
		return append(notes, lagNotes...)
	}

	notes = append(notes, fmt.Sprintf("%d of the members report their load", len(described.Load.Utilisation)))
	if lagNotes != nil {
		notes = append(notes, "weights are lags, not the reported load")
	}
	return notes
}

// joinerAssumption says what new members read, if that is a guess. Otherwise it
// returns "".
func (o *Options) joinerAssumption(group *strategy.Group) string {
	if o.GuessesJoiners(group) {
		return JoinersReadAllTopics
	}
	return ""
}

// GuessesJoiners reports whether members join a group whose present ones differ
// in the topics that they read.
func (o *Options) GuessesJoiners(group *strategy.Group) bool {
	differs := func(m strategy.Member) bool { return !slices.Equal(m.Topics, group.Members[0].Topics) }
	isJoin := func(e simulation.Event) bool {
		_, joins := e.(simulation.Join)
		return joins
	}
	return slices.ContainsFunc(group.Members, differs) && slices.ContainsFunc(o.Events, isJoin)
}

// checkLive rejects a live group that has nothing to simulate.
func (o *Options) checkLive(g *live.Group) error {
	name := output.Clean(g.Name)
	switch {
	case len(g.Members) > 0:
		return nil
	case len(g.Topics) == 0:
		return fmt.Errorf("group %s has no members and no committed offsets, so there is nothing to assign", name)
	case len(o.Events) == 0 && !o.AnyMembers:
		return fmt.Errorf("group %s has no members; add some with --join N", name)
	}
	return nil
}

// MeasureRates gives a live group the signal rate, if an assignor declares it
// and --signal does not give it. If the measurement fails, the signal stays
// missing, as it does for a leader.
func (o *Options) MeasureRates(ctx context.Context, s *Case, assignors ...strategy.Assignor) {
	if o.client == nil || o.Signals[strategy.SignalRate] != "" || !slices.ContainsFunc(assignors, declaresRate) {
		return
	}
	rates, err := live.MeasureRates(ctx, o.client, s.Scenario.Group.Topics)
	if err != nil && ctx.Err() == nil {
		o.Say(o.IO.Name + ": measuring the signal rate failed: " + output.Clean(output.OneLine(err.Error())))
	}
	if len(rates.PerSecond) > 0 {
		s.setRates(rates)
	}
}

func declaresRate(a strategy.Assignor) bool {
	return slices.Contains(strategy.SignalsOf(a), strategy.SignalRate)
}

func (s *Case) setRates(rates live.Rates) {
	s.Origin.roughRates = rates.Rough
	for i := range s.Scenario.Group.Topics {
		t := &s.Scenario.Group.Topics[i]
		values := make([]float64, t.Partitions)
		for p := range t.Partitions {
			rate, known := rates.PerSecond[strategy.TopicPartition{Topic: t.Name, Partition: p}]
			values[p] = rate
			if !known {
				s.Origin.unknownRates++
			}
		}
		if t.Signals == nil {
			t.Signals = map[string][]float64{}
		}
		t.Signals[strategy.SignalRate] = values
	}
}
