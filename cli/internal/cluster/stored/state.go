package stored

import (
	"context"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/cli/internal/cluster/connect"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/kafka/grouplog"
)

// State returns the latest record of a classic group, or nil if there is none.
// A partition may hold many commits, so State reads the recent records first.
// It fails in the same ways as [Read].
func State(ctx context.Context, client *connect.Client, group string) (*grouplog.GroupValue, error) {
	all, err := client.Partitions(grouplog.Topic)
	if err != nil {
		return nil, client.Explain(err, ReadACL)
	}
	var state *grouplog.GroupValue
	keep := func(e *Entry) {
		if e.Err == nil && e.Record.Group == group && e.Record.Kind == grouplog.Group {
			state = e.Record.State
		}
	}
	for _, from := range []callbacks.Start{
		{From: callbacks.FromTimestamp, Time: time.Now().Add(-10 * time.Minute)},
		{From: callbacks.FromEarliest},
	} {
		records := consumer.Range{Partitions: []int32{grouplog.Partition(group, int32(len(all)))}, From: from}
		// With read_committed, an open transaction would hide all later records.
		_, err = read(ctx, client, records, sarama.ReadUncommitted, keep)
		if err != nil {
			return nil, err
		}
		if state != nil {
			break
		}
	}
	return state, nil
}
