package strategy

// A PartialError is the error of an assignor that has failed for only some
// partitions, as one from [Choose] can. If the first assignor of a [Fallback]
// returns it, the decided partitions count as constraints, so that the fallback
// assigns only the others.
type PartialError struct {
	Err error
	// Decided has the final owners, without a round of withholding. Its
	// Unassigned lists the partitions that must stay unread. The assignor has
	// failed for the partitions that it omits.
	Decided Assignment
}

func (e *PartialError) Error() string { return e.Err.Error() }

// Unwrap returns the cause.
func (e *PartialError) Unwrap() error { return e.Err }

// narrow returns constraints that also keep the decided partitions as they are.
// It ignores an owner that within or the subscriptions exclude, because a
// wrapper may have shown the assignor another group. The owner of any other
// partition must be eligible under fallback too.
func (e *PartialError) narrow(table *Table, within, fallback Constraints) Constraints {
	eligible := func(member, partition int) bool {
		return within.Eligible == nil || within.Eligible(member, partition)
	}

	decided := map[int]int{} // the owner by partition, or NoOwner
	for partition, member := range table.Owners(&e.Decided) {
		topic, _ := table.Locate(partition)
		if member != NoOwner && table.Subscribed(int(member), topic) && eligible(int(member), partition) {
			decided[partition] = int(member)
		}
	}
	for _, unread := range e.Decided.Unassigned {
		partition, err := table.partition(TopicPartition{unread.Topic, unread.Partition})
		if err == nil {
			decided[partition] = NoOwner
		}
	}
	if len(decided) == 0 {
		return within
	}

	narrowed := within
	narrowed.Eligible = func(member, partition int) bool {
		if owner, ok := decided[partition]; ok {
			return member == owner
		}
		return eligible(member, partition) && (fallback.Eligible == nil || fallback.Eligible(member, partition))
	}
	return narrowed
}
