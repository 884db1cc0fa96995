package plugin

import (
	"context"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/assignkit/assignkit/plugin/internal/wire"
	pluginproto "github.com/assignkit/assignkit/plugin/proto"
	"github.com/assignkit/assignkit/strategy"
)

// policyService answers a host's questions about an assignor's policy.
type policyService struct {
	pluginproto.UnimplementedPolicyServiceServer
	assignor strategy.Assignor
}

func (s policyService) Constraints(
	ctx context.Context, r *pluginproto.ConstraintsRequest,
) (_ *pluginproto.ConstraintsResponse, err error) {
	defer answerPanic(&err)
	t, err := tableOf(r.GetGroup())
	if err != nil {
		return nil, err
	}
	var c strategy.Constraints
	if constrainer := strategy.ConstrainerOf(s.assignor); constrainer != nil {
		c, err = constrainer.Constraints(ctx, t)
	}
	if err != nil {
		return nil, statusOf(err)
	}
	return wire.ConstraintsResponse(t, c), nil
}

func (s policyService) Balance(
	ctx context.Context, r *pluginproto.BalanceRequest,
) (_ *pluginproto.BalanceResponse, err error) {
	defer answerPanic(&err)
	t, err := tableOf(r.GetGroup())
	if err != nil {
		return nil, err
	}
	var b strategy.Balance
	if balancer, ok := strategy.As[strategy.Balancer](s.assignor); ok {
		b, err = balancer.Balance(ctx, t)
	}
	if err != nil {
		return nil, statusOf(err)
	}
	const prefix = "cooperative-"
	if strings.TrimPrefix(b.Assignor, prefix) != strings.TrimPrefix(s.assignor.Name(), prefix) {
		return &pluginproto.BalanceResponse{Of: strategy.BalancesUnknown}, nil // it is a wrapped assignor's
	}
	return &pluginproto.BalanceResponse{Of: b.Of, Weights: b.Weights, Capacities: b.Capacities}, nil
}

// tableOf decodes a group, whose table must number it as the request does.
func tableOf(r *pluginproto.AssignRequest) (*strategy.Table, error) {
	if r == nil {
		return nil, status.Error(codes.InvalidArgument, "the request has no group")
	}
	g, err := wire.Group(r)
	if err != nil {
		return nil, status.Errorf(codes.InvalidArgument, "invalid group: %v", err)
	}
	t, err := strategy.Tabulate(g)
	if err != nil {
		return nil, status.Errorf(codes.InvalidArgument, "invalid group: %v", err)
	}
	members := slices.EqualFunc(g.Members, t.Group.Members, func(a, b strategy.Member) bool { return a.ID == b.ID })
	topics := slices.EqualFunc(g.Topics, t.Group.Topics, func(a, b strategy.Topic) bool { return a.Name == b.Name })
	if !members || !topics {
		return nil, status.Error(codes.InvalidArgument, "invalid group: its members or topics are not sorted")
	}
	return t, nil
}
