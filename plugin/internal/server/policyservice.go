package server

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

// policyService answers an application's questions about an assignor's policy.
type policyService struct {
	pluginproto.UnimplementedPolicyServiceServer
	assignor strategy.Assignor
}

func (s policyService) Constraints(
	ctx context.Context, request *pluginproto.ConstraintsRequest,
) (_ *pluginproto.ConstraintsResponse, err error) {
	defer recoverAsStatus(&err)
	table, err := tableOf(request.GetGroup())
	if err != nil {
		return nil, err
	}

	var constraints strategy.Constraints
	if constrainer := strategy.ConstrainerOf(s.assignor); constrainer != nil {
		constraints, err = constrainer.Constraints(ctx, table)
	}
	if err != nil {
		return nil, statusOf(err)
	}
	return wire.ConstraintsResponse(table, constraints), nil
}

func (s policyService) Balance(
	ctx context.Context, request *pluginproto.BalanceRequest,
) (_ *pluginproto.BalanceResponse, err error) {
	defer recoverAsStatus(&err)
	table, err := tableOf(request.GetGroup())
	if err != nil {
		return nil, err
	}

	var balance strategy.Balance
	if balancer, ok := strategy.As[strategy.Balancer](s.assignor); ok {
		balance, err = balancer.Balance(ctx, table)
	}
	if err != nil {
		return nil, statusOf(err)
	}

	// strategy.As also finds the Balancer of a wrapped assignor. If that has
	// another name, its balance need not describe the served assignor.
	const prefix = "cooperative-"
	if strings.TrimPrefix(balance.Assignor, prefix) != strings.TrimPrefix(s.assignor.Name(), prefix) {
		return &pluginproto.BalanceResponse{Of: strategy.BalancesUnknown}, nil
	}
	return &pluginproto.BalanceResponse{
		Of: balance.Of, Weights: balance.Weights, Capacities: balance.Capacities, Host: balance.Host,
		Classes: balance.Classes,
	}, nil
}

// tableOf decodes a group, whose table must number it as the request does.
func tableOf(request *pluginproto.AssignRequest) (*strategy.Table, error) {
	if request == nil {
		return nil, status.Error(codes.InvalidArgument, "the request has no group")
	}

	group, err := wire.Group(request)
	if err != nil {
		return nil, status.Errorf(codes.InvalidArgument, "invalid group: %v", err)
	}
	table, err := strategy.Tabulate(group)
	if err != nil {
		return nil, status.Errorf(codes.InvalidArgument, "invalid group: %v", err)
	}

	// Tabulate sorts the group. If that changed the order, the application
	// would misread the indexes in the response.
	sameID := func(a, b strategy.Member) bool { return a.ID == b.ID }
	sameName := func(a, b strategy.Topic) bool { return a.Name == b.Name }
	sameMembers := slices.EqualFunc(group.Members, table.Group.Members, sameID)
	sameTopics := slices.EqualFunc(group.Topics, table.Group.Topics, sameName)
	if !sameMembers || !sameTopics {
		return nil, status.Error(codes.InvalidArgument, "invalid group: its members or topics are not sorted")
	}
	return table, nil
}
