package server

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"runtime/debug"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/encoding/gzip"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/assignkit/assignkit/internal/call"
	"github.com/assignkit/assignkit/internal/host/describe"
	"github.com/assignkit/assignkit/internal/host/diagnose"
	"github.com/assignkit/assignkit/plugin/internal/logs"
	"github.com/assignkit/assignkit/plugin/internal/wire"
	pluginproto "github.com/assignkit/assignkit/plugin/proto"
	"github.com/assignkit/assignkit/strategy"
)

// service handles an application's calls by forwarding them to an assignor.
// Calls run concurrently.
type service struct {
	pluginproto.UnimplementedAssignorServiceServer
	assignor strategy.Assignor
	began    func() // called before the first response
	splits   diagnose.Splits
}

func newService(a strategy.Assignor, began func()) *service {
	return &service{assignor: a, began: sync.OnceFunc(began)}
}

func serverOptions(more []grpc.ServerOption) []grpc.ServerOption {
	return append(more, grpc.MaxRecvMsgSize(wire.MaxMessage), grpc.MaxSendMsgSize(wire.MaxMessage),
		grpc.InitialWindowSize(wire.Window), grpc.InitialConnWindowSize(wire.Window))
}

func (s *service) Describe(
	context.Context, *pluginproto.DescribeRequest,
) (r *pluginproto.DescribeResponse, err error) {
	s.began()
	defer recoverAsStatus(&err)

	if describe.CanChange(s.assignor) {
		slog.Warn("a plugin cannot expose strategy.Versioned to the application; " +
			"a changed policy applies only at the next rebalance")
	}

	_, notified := strategy.As[strategy.Notifier](s.assignor)
	_, provides := strategy.As[strategy.UserDataProvider](s.assignor)
	_, balances := strategy.As[strategy.Balancer](s.assignor)
	protocol := pluginproto.RebalanceProtocol_REBALANCE_PROTOCOL_EAGER
	if strategy.ProtocolOf(s.assignor) == strategy.ProtocolCooperative {
		protocol = pluginproto.RebalanceProtocol_REBALANCE_PROTOCOL_COOPERATIVE
	}

	return &pluginproto.DescribeResponse{
		Name:              s.assignor.Name(),
		Version:           version(s.assignor),
		RebalanceProtocol: protocol,
		OnAssignment:      notified,
		UserData:          provides,
		Signals:           strategy.SignalsOf(s.assignor),
		Inputs:            strategy.InputsOf(s.assignor),
		Constraints:       strategy.ConstrainerOf(s.assignor) != nil,
		Balance:           balances,
	}, nil
}

// version returns a served assignor's version; see plugin.Versioner.
func version(a strategy.Assignor) string {
	if v, ok := strategy.As[interface{ Version() string }](a); ok {
		return v.Version()
	}
	if info, ok := debug.ReadBuildInfo(); ok && info.Main.Version != "" && info.Main.Version != "(devel)" {
		return info.Main.Version
	}
	return "0.0.0"
}

func (s *service) Assign(ctx context.Context, r *pluginproto.AssignRequest) (_ *pluginproto.AssignResponse, err error) {
	defer recoverAsStatus(&err)
	group, err := wire.Group(r)
	if err != nil {
		return nil, status.Errorf(codes.InvalidArgument, "invalid group: %v", err)
	}

	ctx, excuse := call.WatchExcuse(ctx)
	assignment, err := s.assignor.Assign(ctx, group)
	if err != nil {
		return nil, statusOf(sendDecided(ctx, group, err))
	}
	response, err := wire.AssignResponse(group, &assignment)
	if err != nil {
		return nil, status.Errorf(codes.Internal, "the assignment is invalid: %v", err)
	}
	s.warnOfSplits(ctx, group, &assignment)
	if response.Unassigned != nil {
		response.Unassigned.Declined = new(excuse() != call.ExcuseNone)
	}

	switch size := proto.Size(response); {
	case size > wire.MaxMessage:
		return nil, status.Errorf(codes.ResourceExhausted, "the response has %d bytes, and the maximum is %d",
			size, wire.MaxMessage)
	case wire.Compresses(size):
		if err := grpc.SetSendCompressor(ctx, gzip.Name); err != nil {
			return nil, status.Errorf(codes.Internal, "compressing the response: %v", err)
		}
	}
	return response, nil
}

// warnOfSplits does for a [strategy.UnitProvider] what the application does for
// constraints, because the application does not see it.
func (s *service) warnOfSplits(ctx context.Context, group *strategy.Group, assignment *strategy.Assignment) {
	_, provides := strategy.As[strategy.UnitProvider](s.assignor)
	if !provides || !diagnose.WantsSplitCheck(s.assignor) || assignment.Withholds() {
		return
	}
	table, err := strategy.Tabulate(group)
	if err != nil {
		return // the application rejects such a group
	}

	found, _ := diagnose.SplitOf(ctx, s.assignor, table, assignment) // only constraints can fail
	if split := s.splits.Changed(group, found); split.Units > 0 {
		slog.Warn(diagnose.SplitMessage, split.LogArgs()...)
	}
}

func (s *service) OnAssignment(
	_ context.Context, r *pluginproto.OnAssignmentRequest,
) (_ *pluginproto.OnAssignmentResponse, err error) {
	defer recoverAsStatus(&err)
	received, err := wire.Received(r)
	if err != nil {
		return nil, status.Errorf(codes.InvalidArgument, "invalid assignment: %v", err)
	}

	describe.Notify(s.assignor, received)
	return &pluginproto.OnAssignmentResponse{}, nil
}

func (s *service) UserData(
	_ context.Context, r *pluginproto.UserDataRequest,
) (_ *pluginproto.UserDataResponse, err error) {
	defer recoverAsStatus(&err)
	data, err := describe.UserData(s.assignor, wire.Topics(r))
	if err != nil {
		return nil, statusOf(err)
	}
	return &pluginproto.UserDataResponse{UserData: data}, nil
}

// stackSize limits the logged stack of a panic, so that the application does
// not truncate the log line.
const stackSize = 4 << 10

// statusOf converts an assignor's error to a gRPC status.
func statusOf(err error) error {
	switch panicked, ok := errors.AsType[*strategy.PanicError](err); {
	case ok:
		// The assignor recovered the panic itself, as strategy.Choose does.
		logPanic(panicked.Value, panicked.Stack)
		return status.Error(codes.Internal, logs.Printable(err.Error(), logs.MessageSize))
	case errors.Is(err, context.DeadlineExceeded):
		return status.Error(codes.DeadlineExceeded, err.Error())
	case errors.Is(err, context.Canceled):
		return status.Error(codes.Canceled, err.Error())
	}
	return status.Error(codes.Unknown, err.Error())
}

// recoverAsStatus converts a panic in the assignor to a gRPC error, and logs
// the stack.
func recoverAsStatus(err *error) {
	if v := recover(); v != nil {
		logPanic(v, debug.Stack())
		*err = status.Error(codes.Internal, "panic: "+logs.Printable(fmt.Sprint(v), logs.MessageSize))
	}
}

func logPanic(value any, stack []byte) {
	slog.Error("the assignor panicked",
		"panic", logs.Printable(fmt.Sprint(value), logs.MessageSize), "stack", logs.Printable(string(stack), stackSize))
}

// sendDecided sets the trailer if an assignor's error is partial. It returns
// that error, with any reason why the trailer is missing.
func sendDecided(ctx context.Context, group *strategy.Group, failure error) error {
	partial, ok := errors.AsType[*strategy.PartialError](failure)
	if !ok {
		return failure
	}

	var encoded []byte
	response, err := wire.AssignResponse(group, &partial.Decided)
	if err == nil {
		encoded, err = proto.Marshal(response)
	}
	if err == nil {
		err = grpc.SetTrailer(ctx, metadata.Pairs(wire.DecidedTrailer, string(encoded)))
	}
	if err != nil {
		return fmt.Errorf("%w; sending the partial assignment also failed: %w", failure, err)
	}
	return failure
}
