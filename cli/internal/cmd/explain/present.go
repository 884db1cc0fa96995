package explain

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/report/doubt"
	"github.com/assignkit/assignkit/cli/internal/report/explanation"
	"github.com/assignkit/assignkit/cli/internal/source"
	"github.com/assignkit/assignkit/internal/host/describe"
	"github.com/assignkit/assignkit/internal/host/edit"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/internal/words"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// checkPresent compares a strategy with a real group. It fails if the group's
// present assignment is to be explained, and the strategy would not make it.
// Later steps are a preview, which gets a doubt instead.
func (o *options) checkPresent(
	loaded *source.Case, assignor strategy.Assignor, result *simulation.Result, doubts *doubt.List,
) error {
	spec := output.Clean(result.Strategy)
	stale := staleness(loaded.Origin.Policies, spec, assignor)
	doubts.Add(stale)

	start := &result.Steps[0]
	changed := explanation.Changed(start)
	if changed == 0 {
		return nil
	}
	differs := "strategy " + spec + " does not reproduce the group's assignment"
	if o.step > 0 {
		doubts.Add(differs + "; this explains a preview that begins with its rebalance")
		return nil
	}

	of := strategy.TopicPartition{Topic: o.topic, Partition: o.partition}
	lines := []string{
		fmt.Sprintf("%s, so it cannot explain it: it would change the owner of %s",
			differs, words.Count(changed, "partition")),
		presentOwner(start.Group, of) + ". " + presentCounts(start) + ".",
	}
	if stale != "" {
		lines = append(lines, "Also, "+stale+".")
	}
	lines = append(lines, fmt.Sprintf("Give the group's own policy with --strategy. To explain the rebalance that "+
		"%s would make, use 'simulate --explain %s:%d'.", spec, output.Clean(of.Topic), of.Partition))
	return errors.New(strings.Join(lines, "\n"))
}

// staleness says how a strategy differs from the versions of the policy that
// members report, or returns "". A version lists its fallbacks' too.
func staleness(reported map[string]int, spec string, assignor strategy.Assignor) string {
	own, _, _ := strings.Cut(edit.Version(describe.Assignor(assignor)), ",")

	others := 0
	var versions []string
	for _, version := range slices.Sorted(maps.Keys(reported)) {
		if !slices.Contains(strings.Split(version, ","), own) {
			others += reported[version]
			versions = append(versions, output.Clean(version))
		}
	}
	if others == 0 {
		return ""
	}

	// An edit that moves nothing starts no rebalance, so members may have a
	// later version than they have reported.
	return fmt.Sprintf("%s may not be the group's policy: it has %s, but %s last joined with %s", spec,
		describeVersion(own), words.Count(others, "member"), strings.Join(versions, " or "))
}

func describeVersion(version string) string {
	if version == "" {
		return "no version"
	}
	return "version " + version
}

// presentOwner names a partition's owner in the group.
func presentOwner(g *strategy.Group, of strategy.TopicPartition) string {
	name := fmt.Sprintf("%s-%d", output.Clean(of.Topic), of.Partition)
	for i := range g.Members {
		if partitionlist.Contains(g.Members[i].Owned, of) {
			return name + " belongs to " + output.Clean(g.Members[i].ID)
		}
	}
	return name + " has no owner"
}

// presentCounts lists the members' partition counts in the group and in a
// step's assignment. The fullest members come first.
func presentCounts(step *simulation.Step) string {
	members := slices.Clone(step.Group.Members)
	slices.SortStableFunc(members, func(a, b strategy.Member) int {
		return cmp.Compare(strategy.Count(b.Owned), strategy.Count(a.Owned))
	})

	const most = 12
	var now, then []string
	for i := range members[:min(len(members), most)] {
		now = append(now, strconv.Itoa(strategy.Count(members[i].Owned)))
		then = append(then, strconv.Itoa(strategy.Count(step.Assignment.Members[members[i].ID])))
	}
	if len(members) > most {
		now = append(now, "...")
		then = append(then, "...")
	}
	return fmt.Sprintf("The members' partition counts are now %s, and would be %s",
		strings.Join(now, ", "), strings.Join(then, ", "))
}
