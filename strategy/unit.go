package strategy

import (
	"context"
	"slices"
	"strconv"
	"strings"
)

// UnitProvider is an optional interface for an [Assignor] that keeps some
// partitions together. For example, a stream join needs the same partition of
// several topics on one member. Such a set of partitions is a unit.
// [Cooperative] withholds a whole unit while another member still owns part of
// it, because a partial unit is useless to its new owner. [UnitsOf] describes
// the default.
type UnitProvider interface {
	// Unit returns the name of a partition's unit. Partitions with the same
	// unit name move together; "" means that the partition moves alone. The
	// result must depend only on the arguments and the assignor's
	// configuration.
	Unit(g *Group, t *Topic, partition int32) string
}

// UnitsOf returns an assignor's units in a group, or nil if there are none.
// They come from its [UnitProvider], or else from [Constraints.Together].
//
// An assignor that states no units may still rely on a join. So the partitions
// of one number that it gives to one member are a unit. That also applies to a
// [Wrapper] with its own name, where the assignor inside names no unit. It does
// not apply to sticky and load, which place each partition separately.
func UnitsOf(ctx context.Context, assignor Assignor, group *Group) (UnitProvider, error) {
	if provider, ok := As[UnitProvider](assignor); ok {
		if providesOwnUnits(assignor) {
			return provider, nil
		}
		return numberUnits{stated: provider}, nil
	}

	table, err := Tabulate(group)
	if err != nil {
		return nil, err
	}
	within, err := ConstraintsOf(ctx, assignor, table)

	// Stated units replace the default. The default is also needless without a
	// join, which takes two topics.
	if err != nil || within.Together != nil || len(group.Topics) < 2 || placesSeparately(assignor) {
		return unitsOf(table, within), err
	}
	return numberUnits{}, nil
}

// providesOwnUnits reports whether a [UnitProvider] in a's chain has a's name.
func providesOwnUnits(a Assignor) bool {
	return slices.ContainsFunc(chain(a), func(layer Assignor) bool {
		_, provides := layer.(UnitProvider)
		return provides && sameName(layer.Name(), a.Name())
	})
}

// placesSeparately reports whether a is a built-in assignor that never relies
// on a join. It goes by the name, which a plugin keeps and a wrapper does not.
func placesSeparately(a Assignor) bool {
	switch strings.TrimPrefix(a.Name(), cooperativePrefix) {
	case "sticky", "constrained-sticky", "spread-sticky", lastResortName:
		return true
	case "load": // users may have chosen this name too
		return slices.Contains(SignalsOf(a), SignalLoadWork)
	}
	return false
}

// numberUnits makes a unit of the partitions that have the same number and no
// stated unit.
//
// This is the default. A needless unit delays an unowned partition by one
// round, but a missing one loses state. One unit for all that a member gets
// would cover any grouping, but a single unowned partition would then cancel
// all its warm-ups.
type numberUnits struct {
	stated UnitProvider // may be nil
}

func (u numberUnits) Unit(g *Group, t *Topic, partition int32) string {
	if u.stated != nil {
		if name := u.stated.Unit(g, t, partition); name != "" {
			// The prefix keeps a stated name such as "3" apart from the number
			// 3.
			return "stated " + name
		}
	}
	return strconv.Itoa(int(partition))
}

// unitsOf returns the units of c.Together, or nil if it is not set.
func unitsOf(t *Table, c Constraints) UnitProvider {
	if c.Together == nil {
		return nil
	}
	return tableUnits{t, c.Together}
}

// tableUnits provides the units of one group.
type tableUnits struct {
	table    *Table
	together func(partition int) string
}

func (u tableUnits) Unit(_ *Group, t *Topic, partition int32) string {
	i, err := u.table.partition(TopicPartition{Topic: t.Name, Partition: partition})
	if err != nil {
		return ""
	}
	return u.together(i)
}
