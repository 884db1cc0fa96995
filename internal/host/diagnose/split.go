package diagnose

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/assignkit/assignkit/internal/call"
	"github.com/assignkit/assignkit/strategy"
)

// SplitMessage is the log message for a [Split].
const SplitMessage = "partitions that should stay together have different owners"

// A Split summarizes the stated units that have more than one owner. A unit is
// a set of partitions that an assignor wants on one member, as for a stream
// join. The zero value has none.
type Split struct {
	Units int
	// Example has two partitions of one unit that have different owners.
	Example [2]strategy.TopicPartition
	// Hint may explain why the example is split.
	Hint string
}

// WantsSplitCheck reports whether an assignor may state units, and leaves it to
// its host to warn if they are split. Rules warn by themselves.
func WantsSplitCheck(a strategy.Assignor) bool {
	if provider, ok := strategy.As[strategy.UnitProvider](a); ok {
		return !call.TraitsOf(provider).KeepsConstraints
	}
	return strategy.ConstrainerOf(a) != nil
}

// SplitOf finds the units whose partitions an assignment gives to different
// members. Only units that the assignor states count: unlike
// [strategy.UnitsOf], SplitOf assumes none, and evaluates no other constraint.
// It runs the assignor's code, once for each partition.
func SplitOf(ctx context.Context, a strategy.Assignor, t *strategy.Table, result *strategy.Assignment) (Split, error) {
	unitOf, err := statedUnits(ctx, a, t)
	if unitOf == nil || err != nil {
		return Split{}, err
	}

	const counted = -1 // in firstOf, for a unit that is known to be split
	var split Split
	owner := t.Owners(result)
	firstOf := map[string]int{} // each unit's first partition with an owner
	for i, member := range owner {
		if member < 0 {
			continue
		}
		unit := unitOf(i)
		first, known := firstOf[unit]
		switch {
		case unit == "":
		case !known:
			firstOf[unit] = i
		case first != counted && owner[first] != member:
			firstOf[unit] = counted
			split.add(t, first, i)
		}
	}
	return split, nil
}

// statedUnits returns a function that names a partition's unit, from the
// assignor's [strategy.UnitProvider] or else its constraints. It returns nil if
// neither states any.
func statedUnits(ctx context.Context, a strategy.Assignor, t *strategy.Table) (func(int) string, error) {
	if provider, ok := strategy.As[strategy.UnitProvider](a); ok {
		return func(i int) string {
			topic, partition := t.Locate(i)
			return provider.Unit(t.Group, &t.Group.Topics[topic], partition)
		}, nil
	}

	constrainer := strategy.ConstrainerOf(a)
	if constrainer == nil {
		return nil, nil
	}
	within, err := constrainer.Constraints(ctx, t)
	return within.Together, err
}

// add counts a unit whose partitions i and j have different owners. The first
// becomes the example, with a hint if no member could own both.
func (s *Split) add(t *strategy.Table, i, j int) {
	s.Units++
	if s.Units > 1 {
		return
	}

	s.Example = [2]strategy.TopicPartition{t.Name(i), t.Name(j)}
	topic, _ := t.Locate(i)
	other, _ := t.Locate(j)
	if !slices.ContainsFunc(t.Subscribers(topic), func(m int32) bool { return t.Subscribed(int(m), other) }) {
		s.Hint = fmt.Sprintf("no member subscribes to both %s and %s", s.Example[0].Topic, s.Example[1].Topic)
	}
}

func (s Split) example() string {
	a, b := s.Example[0], s.Example[1]
	return fmt.Sprintf("%s-%d and %s-%d", a.Topic, a.Partition, b.Topic, b.Partition)
}

// LogArgs returns the attributes for [SplitMessage].
func (s Split) LogArgs() []any {
	args := []any{"units", s.Units, "example", s.example()}
	if s.Hint != "" {
		args = append(args, "hint", s.Hint)
	}
	return args
}

// Warning returns the summary as one line, or "" if no unit is split.
func (s Split) Warning() string {
	if s.Units == 0 {
		return ""
	}

	text := fmt.Sprintf("%s (split units: %d), such as %s", SplitMessage, s.Units, s.example())
	if s.Hint != "" {
		text += "; " + s.Hint
	}
	return text
}

// Splits remembers how many units of each group are split. The zero value is
// ready, and it is safe for concurrent use.
type Splits struct{ units sync.Map }

// Changed records a group's latest split, and returns it if it is worth a
// warning. It returns the zero value if as many units were split last time.
func (s *Splits) Changed(g *strategy.Group, split Split) Split {
	if split.Units == 0 {
		s.units.Delete(keyOf(g))
		return split
	}

	last, _ := s.units.Swap(keyOf(g), split.Units)
	if last == split.Units {
		return Split{}
	}
	return split
}

// keyOf tells groups apart. A broker does not name the group that it assigns,
// so the topics stand in for the name.
func keyOf(g *strategy.Group) string {
	if g.Name != "" {
		return g.Name
	}

	names := make([]string, len(g.Topics))
	for i := range g.Topics {
		names[i] = g.Topics[i].Name
	}
	return strings.Join(names, ",")
}
