package kafkatest

import (
	"context"
	"strings"
	"testing"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/kafka/transport"
)

// ConfigureGroup changes settings of a group, given as name=value. Call it
// before creating the group's topic. Brokers apply metadata in order, so the
// settings are in effect once the topic exists.
func (c *Client) ConfigureGroup(t testing.TB, group string, settings ...string) {
	t.Helper()
	const groupResource = 32
	entries := map[string]sarama.IncrementalAlterConfigsEntry{}
	for _, s := range settings {
		name, value, _ := strings.Cut(s, "=")
		entries[name] = sarama.IncrementalAlterConfigsEntry{Value: &value}
	}
	if err := c.Admin.IncrementalAlterConfig(groupResource, group, entries, false); err != nil {
		t.Fatal(err)
	}
}

// AskCoordinator sends a request of the consumer protocol to a group's
// coordinator, on a new connection.
func AskCoordinator[R kmsg.Response](ctx context.Context, c *Client, group string, request kmsg.Request) (R, error) {
	var none R
	coordinator, err := c.Coordinator(group)
	if err != nil {
		return none, err
	}
	conn, err := transport.Dial(ctx, c.Config(), coordinator.Addr(), patience)
	if err != nil {
		return none, err
	}
	defer conn.Close()
	if request.GetVersion() == 0 { // the caller has not chosen a version
		request.SetVersion(conn.Version(kmsg.Key(request.Key())))
	}
	return transport.Do[R](ctx, conn, request, patience)
}

// DescribeGroup describes a group of the consumer protocol. For a classic group
// it returns sarama.ErrGroupIDNotFound.
func (c *Client) DescribeGroup(ctx context.Context, group string) (*kmsg.ConsumerGroupDescribeResponseGroup, error) {
	request := &kmsg.ConsumerGroupDescribeRequest{Groups: []string{group}}
	resp, err := AskCoordinator[*kmsg.ConsumerGroupDescribeResponse](ctx, c, group, request)
	if err == nil && resp.Groups[0].ErrorCode != 0 {
		err = sarama.KError(resp.Groups[0].ErrorCode)
	}
	if err != nil {
		_ = c.RefreshCoordinator(group) // the coordinator may have moved
		return nil, err
	}
	return &resp.Groups[0], nil
}
