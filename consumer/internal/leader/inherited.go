package leader

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"

	"github.com/assignkit/assignkit/consumer/internal/topics"
	"github.com/assignkit/assignkit/internal/call"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/strategy"
)

// CheckInherited returns nil if a restarted leader can keep the group's
// assignment, and otherwise the reason to rebalance. It describes the group
// once. The named assignor must be plain; see [IsPlain].
func (p *Planner) CheckInherited(ctx context.Context, name, memberID string) error {
	ctx, cancel := context.WithTimeout(ctx, topics.RequestTimeout)
	defer cancel()
	described, err := p.opts.Client.Members(ctx, false)
	if err != nil {
		return fmt.Errorf("describing the group failed: %w", err)
	}

	if !slices.ContainsFunc(described.Members, func(m protocol.JoinMember) bool { return m.ID == memberID }) {
		return errors.New("the group's description lacks this member")
	}
	if described.Assignor != name {
		return errRebalancing
	}

	h := p.opts.Member.Host(name)
	return p.opts.Call(func() error {
		return checkAssignment(ctx, h.Chain.Root().First, p.groupOf(h, described), described.Members)
	})
}

// checkAssignment returns nil if the members' assignments are as good as new
// ones. Who has which share does not count, as that can depend on member ids.
func checkAssignment(
	ctx context.Context, assignor strategy.Assignor, group *strategy.Group, members []protocol.JoinMember,
) error {
	// Shares are interchangeable only between members with the same topics.
	for _, m := range group.Members {
		if !slices.Equal(m.Topics, group.Members[0].Topics) {
			return errors.New("the members' subscriptions differ")
		}
	}

	fresh, err := assignor.Assign(ctx, group)
	if err != nil {
		return fmt.Errorf("the assignor failed: %w", err)
	}

	var have, want [][]strategy.TopicPartition // each member's share
	for _, m := range members {
		held, err := protocol.DecodeAssignment(m.Assignment)
		if err != nil {
			return fmt.Errorf("decoding the assignment of %s failed: %w", m.ID, err)
		}
		have = append(have, sorted(partitionlist.Flatten(held.Partitions)))
		want = append(want, sorted(partitionlist.Flatten(fresh.Members[m.ID])))
	}
	slices.SortFunc(have, compareShares)
	slices.SortFunc(want, compareShares)

	switch {
	case len(fresh.Unassigned) > 0, !slices.Equal(sorted(slices.Concat(have...)), sorted(slices.Concat(want...))):
		return errors.New("the assigned partitions are not those of the topics")
	case !slices.EqualFunc(have, want, func(a, b []strategy.TopicPartition) bool { return len(a) == len(b) }):
		return errors.New("the assignor would change the balance")
	// Sticky's grouping depends on what the members own. The group's
	// description does not give it that, so its grouping is not compared.
	case assignor.Name() != protocol.StickyName && !slices.EqualFunc(have, want, slices.Equal):
		return errors.New("the assignor would group the partitions differently")
	}
	return nil
}

// sorted sorts the partitions in place, and returns them.
func sorted(parts []strategy.TopicPartition) []strategy.TopicPartition {
	slices.SortFunc(parts, strategy.TopicPartition.Compare)
	return parts
}

// compareShares orders sorted shares by their size, and then by their content.
func compareShares(a, b []strategy.TopicPartition) int {
	return cmp.Or(len(a)-len(b), slices.CompareFunc(a, b, strategy.TopicPartition.Compare))
}

// IsPlain reports whether a is an eager range, roundrobin or sticky assignor,
// ours or Sarama's. Those have no policy and no signals for a leader to watch.
// A wrapper may add either, so it counts only if it has
// [call.Traits.AssignsExactlyAs].
func IsPlain(a strategy.Assignor) bool {
	var inner any = a
	if same := call.TraitsOf(a).AssignsExactlyAs; same != nil {
		inner = same
	}

	v := reflect.Indirect(reflect.ValueOf(inner))
	if !v.IsValid() || strategy.ProtocolOf(a) != strategy.ProtocolEager {
		return false
	}

	// To import these packages would register their names in every program.
	const ours = "github.com/assignkit/assignkit/strategies/"
	switch v.Type().PkgPath() {
	case ours + "range", ours + "roundrobin":
		return true
	case ours + "sticky":
		return v.IsZero()
	case "github.com/IBM/sarama":
		return slices.Contains([]string{"range", "roundrobin", "sticky"}, a.Name())
	}
	return false
}
