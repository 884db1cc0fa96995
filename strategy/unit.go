package strategy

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
