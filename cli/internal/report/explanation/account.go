// Package explanation explains why a partition was assigned to its owner in a
// step of a simulation. It produces JSON and text output.
package explanation

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/internal/guard"
	"github.com/assignkit/assignkit/internal/host/preview"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/internal/suggest"
	"github.com/assignkit/assignkit/internal/words"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// An Account explains a partition's assignment after one step of a simulation.
type Account struct {
	Strategy string `json:"strategy"` // the strategy specification, as the user gave it
	Step     int    `json:"step"`     // the step number; 0 is the initial assignment
	Event    string `json:"event"`
	Rounds   int    `json:"rounds"` // number of rebalances
	// Since is set if the partition did not move in this step. It holds the
	// step in which the owner got the partition, or -1 if that was before step
	// 0.
	Since *int   `json:"since,omitempty"`
	Left  string `json:"left,omitempty"`  // the previous owner, if it left in this step
	Asked string `json:"asked,omitempty"` // the member selected with Ask
	strategy.Explanation

	events   []string
	members  []strategy.Member
	present  bool // the assignment is what members own in the input
	recorded bool // the result comes from a trace, so there is no assignor
}

// Of explains a partition's owner after a step of result, which the given
// assignor produced. If the assignor is nil, the explanation is inferred from
// the assignment.
func Of(
	ctx context.Context, result *simulation.Result, assignor strategy.Assignor, step int,
	partition strategy.TopicPartition,
) (*Account, error) {
	played := result.Step(step, simulation.Owners)
	if err := check(played, partition); err != nil {
		return nil, err
	}
	if len(played.Group.Members) == 0 {
		return nil, fmt.Errorf("step %d (%s) leaves no members, so %s-%d has no owner",
			step, output.Clean(played.Event), output.Clean(partition.Topic), partition.Partition)
	}

	ctx = guard.ForStrategy(ctx, result.Strategy)
	ctx = guard.At(ctx, fmt.Sprintf("step %d (%s)", step, played.Event))

	// Give the assignor only the topics and signals that a live leader knows.
	assignment := &played.Assignment
	input := preview.Subscribed(played.Group)
	if !slices.ContainsFunc(input.Topics, func(t strategy.Topic) bool { return t.Name == partition.Topic }) {
		input = played.Group // to explain that nobody subscribes
	}
	input = preview.Declared(assignor, input)

	// Run the assignor again, because only the first round of a cooperative
	// rebalance shows which partitions are revoked.
	if played.WithheldFirst > 0 && assignor != nil {
		first, err := preview.Assign(ctx, assignor, input)
		if err != nil {
			return nil, err
		}
		assignment = &first
	}

	var explained strategy.Explanation
	var err error
	if assignor == nil {
		terms := strategy.Terms{Assignor: result.Strategy, Derived: true}
		explained, err = strategy.Derive(played.Group, assignment, partition, terms)
	} else {
		explained, err = guard.AwaitWatched(ctx, "Explain", func() (strategy.Explanation, error) {
			return strategy.Explain(ctx, assignor, input, assignment, partition)
		})
	}
	if err != nil {
		return nil, err
	}

	account := &Account{
		Strategy: result.Strategy, Step: step, Event: played.Event, Rounds: played.Rounds, Explanation: explained,
		members: played.Group.Members, present: step == 0 && Changed(played) == 0, recorded: assignor == nil,
	}
	for i := range result.Steps {
		account.events = append(account.events, result.Steps[i].Event)
	}

	// An owner that has left is not in the assignor's input, so look for it in
	// the previous step.
	if explained.Before == "" && step > 0 {
		previous := ownerOf(result.Step(step-1, simulation.Owners).Assignment.Members, partition)
		if previous != "" && explained.Find(previous) == nil {
			account.Left = previous
		}
	}
	// The step counts this move, though the assignor saw no previous owner.
	if account.Left != "" && explained.Fate == strategy.FatePlaced {
		account.Fate = strategy.FateForced
	}

	if explained.Fate == strategy.FateKept {
		account.Since = new(since(result, step, partition))
	}
	return account, nil
}

// Changed counts the partitions that a step's group and its assignment give to
// different members, or that only one of them gives an owner.
func Changed(step *simulation.Step) (n int) {
	table, err := strategy.Tabulate(step.Group)
	if err != nil {
		return 0 // unreachable, as the step has been assigned
	}
	for i, owner := range table.Owners(&step.Assignment) {
		if int(owner) != table.Owner(i) {
			n++
		}
	}
	return n
}

// check returns an error if the partition does not exist in the step's group.
func check(s *simulation.Step, of strategy.TopicPartition) error {
	var names []string
	for i := range s.Group.Topics {
		t := &s.Group.Topics[i]
		if t.Name != of.Topic {
			names = append(names, t.Name)
			continue
		}
		if of.Partition >= t.Partitions {
			return fmt.Errorf("topic %s has %s, numbered from 0; there is no partition %d",
				output.Clean(t.Name), words.Count(int(t.Partitions), "partition"), of.Partition)
		}
		return nil
	}
	return fmt.Errorf("the group has no topic %s%s", output.Clean(of.Topic), nameHint(of.Topic, names))
}

// nameHint suggests a similar name, or lists the available names.
func nameHint(written string, names []string) string {
	if best := suggest.Nearest(written, names); best != "" {
		return "; did you mean " + output.Clean(best) + "?"
	}
	if len(names) == 0 {
		return ""
	}
	slices.SortFunc(names, words.CompareNatural)
	const listed = 10
	for i := range names {
		names[i] = output.Clean(names[i])
	}
	return "; available: " + words.List(names, listed)
}

// since finds the partition's owner at the given step, and returns the step in
// which that member got the partition. It returns -1 if that was before step 0.
func since(r *simulation.Result, step int, of strategy.TopicPartition) int {
	owner := ownerOf(r.Step(step, simulation.Owners).Assignment.Members, of)
	got := 0
	for i, earlier := range r.Expand(simulation.Owners) {
		if i == step {
			break
		}
		if ownerOf(earlier.Assignment.Members, of) != owner {
			got = i + 1
		}
	}
	if got > 0 {
		return got
	}

	for i := range r.Steps[0].Group.Members {
		if m := &r.Steps[0].Group.Members[i]; m.ID == owner && partitionlist.Contains(m.Owned, of) {
			return -1
		}
	}
	return 0
}

func ownerOf(members map[string][]strategy.TopicPartitions, of strategy.TopicPartition) string {
	for id, list := range members { // at most one member matches
		if partitionlist.Contains(list, of) {
			return id
		}
	}
	return ""
}

// Ask selects a member for the explanation to focus on. The argument is a
// member ID, an instance ID or a unique prefix of a member ID. An empty string
// selects no member.
func (x *Account) Ask(member string) error {
	if member == "" {
		return nil
	}
	var ids, begin []string
	for i := range x.members {
		m := &x.members[i]
		if m.ID == member || m.InstanceID == member {
			x.Asked = m.ID
			return nil
		}
		ids = append(ids, m.ID)
		if strings.HasPrefix(m.ID, member) {
			begin = append(begin, m.ID)
		}
	}
	switch len(begin) {
	case 0:
		return fmt.Errorf("the group has no member %s after step %d%s", output.Clean(member), x.Step,
			nameHint(member, ids))
	case 1:
		x.Asked = begin[0]
		return nil
	}
	return fmt.Errorf("%d members begin with %s, such as %s and %s",
		len(begin), output.Clean(member), output.Clean(begin[0]), output.Clean(begin[1]))
}

// ParsePartition parses TOPIC:PARTITION.
func ParsePartition(text string) (strategy.TopicPartition, error) {
	colon := strings.LastIndexByte(text, ':')
	if colon <= 0 {
		return strategy.TopicPartition{}, fmt.Errorf("%q is not TOPIC:PARTITION, such as orders:7", text)
	}
	n, err := strconv.ParseUint(text[colon+1:], 10, 31)
	if err != nil {
		return strategy.TopicPartition{}, fmt.Errorf("%q: %q is not a partition number", text, text[colon+1:])
	}
	return strategy.TopicPartition{Topic: text[:colon], Partition: int32(n)}, nil
}
