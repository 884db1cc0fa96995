package plugin

import (
	"context"
	"errors"
	"fmt"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"

	"github.com/assignkit/assignkit/plugin/internal/wire"
	pluginproto "github.com/assignkit/assignkit/plugin/proto"
	"github.com/assignkit/assignkit/strategy"
)

// decidedTrailer carries [strategy.PartialError.Decided] beside the status of a
// failed Assign. A host that does not know it sees only the failure.
const decidedTrailer = "assignkit-decided-bin"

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
		err = grpc.SetTrailer(ctx, metadata.Pairs(decidedTrailer, string(encoded)))
	}
	if err != nil {
		return fmt.Errorf("%w; sending the decided partitions: %w", failure, err)
	}
	return failure
}

// withDecided makes the error of an Assign call partial, if it has the trailer.
func withDecided(failure error, table *strategy.Table, trailer metadata.MD) error {
	values := trailer.Get(decidedTrailer)
	if failure == nil || len(values) == 0 {
		return failure
	}

	var response pluginproto.AssignResponse
	partial := &strategy.PartialError{Err: failure}
	err := proto.Unmarshal([]byte(values[0]), &response)
	if err == nil {
		partial.Decided, err = wire.Assignment(table, &response)
	}
	if err != nil {
		return fmt.Errorf("%w; reading the decided partitions: %w", failure, err)
	}
	return partial
}
