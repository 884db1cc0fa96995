package supervisor

import (
	"fmt"

	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"

	"github.com/assignkit/assignkit/plugin/internal/wire"
	pluginproto "github.com/assignkit/assignkit/plugin/proto"
	"github.com/assignkit/assignkit/strategy"
)

// withDecided turns the error of an Assign call into a [strategy.PartialError]
// if the plugin has decided some partitions before it failed. A failed gRPC
// call has no response, so those come in a trailer. If that is invalid, the
// result is an ordinary failure.
func withDecided(failure error, table *strategy.Table, trailer metadata.MD) error {
	values := trailer.Get(wire.DecidedTrailer)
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
