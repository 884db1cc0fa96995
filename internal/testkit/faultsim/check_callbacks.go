package faultsim

import (
	"fmt"
	"slices"

	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/strategy"
)

// callbackChecker checks that a process's callbacks run one at a time and
// always have partitions. Each Assign of a partition must be paired with one
// Revoke or Lost. A member must not regain a lost partition in the same
// generation, because applications use the generation as a fencing token.
type callbackChecker struct {
	running bool
	// state is Assign for an owned partition, and Revoke or Lost while that
	// callback runs. Other partitions are absent.
	state map[strategy.TopicPartition]membership.Kind
	lost  map[strategy.TopicPartition]ownership // member ID and generation at the most recent loss
}

// An ownership is the member ID and generation under which a process owns a
// partition.
type ownership struct {
	member     string
	generation int32
}

func (c *callbackChecker) begun(process *Process, call *membership.Callback) error {
	if c.running {
		return fmt.Errorf("%s: %v while another callback runs", process.Name, call.Kind)
	}
	c.running = true

	if call.Kind == membership.Lost && process.w.opts.Strict {
		return fmt.Errorf("%s: lost %s, though nothing went wrong",
			process.Name, membership.DescribePartitions(call.Partitions))
	}
	if call.Kind == membership.Lost && call.Generation == strategy.NoGeneration {
		return fmt.Errorf("%s: lost %s, and in no generation",
			process.Name, membership.DescribePartitions(call.Partitions))
	}
	for _, tp := range call.Gone {
		if !slices.Contains(call.Partitions, tp) {
			return fmt.Errorf("%s: %s-%d is gone, and not among %s",
				process.Name, tp.Topic, tp.Partition, membership.DescribePartitions(call.Partitions))
		}
	}
	if len(call.Partitions) == 0 {
		return fmt.Errorf("%s: %v of nothing", process.Name, call.Kind)
	}

	member, _, _ := process.Machine.Identity()
	owner := ownership{member, call.Generation}
	for _, tp := range call.Partitions {
		if call.Kind == membership.Assign && c.lost[tp] == owner {
			return fmt.Errorf("%s: has %s-%d again in generation %d, in which it has lost it",
				process.Name, tp.Topic, tp.Partition, call.Generation)
		}
		// A recreated partition counts as a new one, so it may return in the
		// same generation.
		if call.Kind == membership.Lost && !slices.Contains(call.Gone, tp) {
			c.lost[tp] = owner
		}

		// Assign needs a partition that the process does not have. Revoke and
		// Lost need one that it has.
		previous := c.state[tp]
		if call.Kind == membership.Assign && previous != 0 ||
			call.Kind != membership.Assign && previous != membership.Assign {
			return fmt.Errorf("%s: %v of %s-%d after %v", process.Name, call.Kind, tp.Topic, tp.Partition, previous)
		}
		if process.app.delivered[tp] {
			return fmt.Errorf("%s: %v of %s-%d, which is still delivered",
				process.Name, call.Kind, tp.Topic, tp.Partition)
		}
		c.state[tp] = call.Kind
	}
	return nil
}

func (c *callbackChecker) ended(call *membership.Callback) {
	c.running = false
	for _, tp := range call.Partitions {
		if call.Kind != membership.Assign {
			delete(c.state, tp)
		}
	}
}

func (c *callbackChecker) started(p *Process, tp strategy.TopicPartition) error {
	if c.state[tp] != membership.Assign {
		return fmt.Errorf("%s: %s-%d is delivered after %v", p.Name, tp.Topic, tp.Partition, c.state[tp])
	}
	return nil
}

// checkPairs reports a process that has ended without the last callback of a
// partition.
func (w *World) checkPairs() error {
	for _, p := range w.procs {
		if c := &p.callbacks; p.ended != nil && (c.running || len(c.state) > 0) {
			return fmt.Errorf("%s ended, and %d partitions had neither Revoke nor Lost", p.Name, len(c.state))
		}
	}
	return nil
}
