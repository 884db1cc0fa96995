package simulation

import (
	"fmt"

	"github.com/assignkit/assignkit/strategy"
)

// Limits on a scenario. They prevent a mistyped number from using excessive
// memory or time.
const (
	MaxMembers = 100_000  // members in the group at any time
	MaxSteps   = 100_000  // steps in a scenario; each leave and join in a deploy is one step
	MaxFile    = 16 << 20 // bytes in a scenario file
	MaxName    = 1024     // bytes in a member id, topic name or pattern in a file
	// MaxSize limits the partitions summed over all steps, because a [Result]
	// keeps each step's assignment and moves.
	MaxSize = 40_000_000

	maxEffort     = 1 << 24   // total work for applying all events; see state.spend
	maxValues     = 1 << 22   // partitions whose racks, weights or signals a file lists
	maxNesting    = 32        // nesting depth of a file's lists and mappings
	maxDelimiters = 2_000_000 // line ends, commas, colons, quotes and brackets of a file
)

// A Scenario is a group's initial state and the events that happen to it. Load
// one with [Read], or build it in code:
//
//	s := &simulation.Scenario{
//		Group: strategy.Group{
//			Topics:  []strategy.Topic{{Name: "orders", Partitions: 12}},
//			Members: simulation.NewMembers(nil, 3),
//		},
//		Events: []simulation.Event{simulation.Join{Count: 1}, simulation.Leave{Members: []string{"member-1"}}},
//	}
//
// [Run] never modifies a scenario, so concurrent runs can share one.
type Scenario struct {
	// Group is the initial state, in any order. A member's Owned lists its
	// partitions before the first step. A member with nil Topics subscribes to
	// all topics, including those created later. A member with empty, non-nil
	// Topics subscribes to none.
	Group strategy.Group

	// UserDataFor, if not empty, is the name of the assignor for which real
	// members sent the user data in Group. Other assignors do not get that data.
	// This one gets it in place of its UserData hook's, unless the hook's data
	// changes with the member's assignment.
	UserDataFor string

	// NoDrain makes every member leave at once, as it does in a crash, without
	// hand-over, and in other clients; see [Run].
	NoDrain bool

	// Eager makes members revoke all their partitions in each rebalance, even if
	// the assignor is cooperative. Members under saramawrap do that if Sarama's
	// configuration has an eager strategy.
	Eager bool

	// Strategies lists the scenario's strategy specifications, such as
	// "sticky", for the caller to parse. The list may be empty.
	Strategies []string
	Events     []Event
	Assertions []*Assertion // conditions for [Assert]; [Run] ignores them

	// Describe, if not nil, changes a copy of each member before every
	// rebalance, for example to add labels. It must not change the member's ids,
	// or modify its maps and slices in place.
	Describe func(*strategy.Member)

	// Hosts maps the ids of initial members to their hosts. The members on one
	// host form a pod: a deploy replaces them together, and events can select
	// them by the host's name. A member without a host is a pod of its own.
	Hosts map[string]string
	// HostLabel, if not empty, is a label in which each member sends its host.
	// Without it, assignors do not learn the hosts, as a real leader does not.
	HostLabel string

	// Compact saves most of the memory of a long scenario's [Result]. Only the
	// first step, the last and the one before each deploy then stay whole. The
	// others lack Group.Members, Assignment.Members and Moved, which
	// [Result.Expand] and [Result.Step] rebuild.
	Compact bool

	strategiesAt []string // file:line:column of each strategy, if read from a file
}

// StrategyError prefixes err with the file position of Strategies[i]. If s was
// not read from a file, it returns err unchanged.
func (s *Scenario) StrategyError(i int, err error) error {
	if i >= len(s.strategiesAt) {
		return err
	}
	return fmt.Errorf("%s: %w", s.strategiesAt[i], err)
}

// Check returns an [*EventError] for the first problem in s. Examples are a
// duplicate member, an event that names an unknown member or topic, or more
// than [MaxSteps] steps. [Run] and [Read] do this check themselves.
func (s *Scenario) Check() error {
	_, _, err := s.dryRun()
	return err
}

// Size returns the number of partitions summed over all steps, or the error
// from [Scenario.Check]. The time and memory that [Run] needs are proportional
// to this number.
func (s *Scenario) Size() (int64, error) {
	_, size, err := s.dryRun()
	return size, err
}

// dryRun applies all events without calling an assignor. It returns the number
// of steps and the partition count summed over all steps.
func (s *Scenario) dryRun() (steps int, size int64, err error) {
	state, err := newState(s)
	if err != nil {
		return 0, 0, err
	}

	// The initial assignment is the first step.
	steps = 1
	for i, event := range s.Events {
		changes, err := state.changes(i+1, event)
		if err != nil {
			return 0, 0, err
		}

		steps += len(changes)
		if steps > MaxSteps {
			text := fmt.Sprintf("more than %d steps in all", MaxSteps)
			return 0, 0, &EventError{Event: i + 1, Text: event.String(), Problem: text}
		}

		// The next event's steps depend on the state that this one leaves.
		for k := range changes {
			if _, err := state.apply(i+1, event, &changes[k]); err != nil {
				return 0, 0, err
			}
		}
	}

	return steps, state.size, nil
}
