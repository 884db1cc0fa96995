package strategy

import "context"

// UnitProvider is an optional interface for an [Assignor] that keeps some
// partitions together. For example, a stream join needs the same partition of
// several topics on one member. Such a set of partitions is a unit.
// [Cooperative] withholds a whole unit while another member still owns part of
// it, because a partial unit is useless to its new owner. By default, each
// partition moves independently.
type UnitProvider interface {
	// Unit returns the name of a partition's unit. Partitions with the same
	// unit name move together; "" means that the partition moves alone. The
	// result must depend only on the arguments and the assignor's
	// configuration.
	Unit(g *Group, t *Topic, partition int32) string
}

// UnitsOf returns an assignor's units in g. They come from its [UnitProvider],
// or else from [Constraints.Together]. The result is nil if there are none.
func UnitsOf(ctx context.Context, a Assignor, g *Group) (UnitProvider, error) {
	if provider, ok := As[UnitProvider](a); ok {
		return provider, nil
	}
	t, err := Tabulate(g)
	if err != nil {
		return nil, err
	}
	c, err := ConstraintsOf(ctx, a, t)
	return unitsOf(t, c), err
}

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
