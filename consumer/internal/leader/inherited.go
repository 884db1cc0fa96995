package leader

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/topics"
	"github.com/assignkit/assignkit/internal/call"
	"github.com/assignkit/assignkit/internal/group/protocol"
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

	var have, want shares
	for _, m := range members {
		held, err := protocol.DecodeAssignment(m.Assignment)
		if err != nil {
			return fmt.Errorf("decoding the assignment of %s failed: %w", m.ID, err)
		}
		have.add(held.Partitions)
		want.add(fresh.Members[m.ID])
	}
	have.sort()
	want.sort()

	switch {
	case len(fresh.Unassigned) > 0, !slices.Equal(have.partitions, want.partitions):
		return errors.New("the assigned partitions are not those of the topics")
	case !slices.Equal(have.sizes, want.sizes):
		return errors.New("the assignor would change the balance")
	// Sticky's grouping depends on what the members own. The group's
	// description does not give it that, so its grouping is not compared.
	case assignor.Name() != protocol.StickyName && !slices.EqualFunc(have.lists, want.lists, slices.Equal):
		return errors.New("the assignor would group the partitions differently")
	}
	return nil
}

// shares sums up an assignment, without saying who has what.
type shares struct {
	partitions []strategy.TopicPartition
	sizes      []int
	lists      [][]strategy.TopicPartition
}

func (s *shares) add(list []strategy.TopicPartitions) {
	share := slices.SortedFunc(callbacks.Each(list), strategy.TopicPartition.Compare)
	s.partitions = append(s.partitions, share...)
	s.sizes = append(s.sizes, len(share))
	s.lists = append(s.lists, share)
}

func (s *shares) sort() {
	slices.SortFunc(s.partitions, strategy.TopicPartition.Compare)
	slices.Sort(s.sizes)
	slices.SortFunc(s.lists, func(a, b []strategy.TopicPartition) int {
		return slices.CompareFunc(a, b, strategy.TopicPartition.Compare)
	})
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
