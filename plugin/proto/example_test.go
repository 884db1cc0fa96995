package pluginproto_test

import (
	"fmt"

	pluginproto "github.com/assignkit/assignkit/plugin/proto"
)

// Decoding a response needs its request. Partitions are indexed across all
// topics, and owners count from 1 because 0 means unassigned.
func ExampleAssignResponse() {
	request := &pluginproto.AssignRequest{
		Topics:          []string{"orders", "payments"},
		PartitionCounts: []int32{2, 1},
		Subscriptions:   []*pluginproto.Subscription{{Topics: []int32{0, 1}}},
		Members:         []*pluginproto.Member{{Id: "a"}, {Id: "b"}},
	}
	response := &pluginproto.AssignResponse{Owners: []int32{1, 2, 1}}

	owners := response.GetOwners()
	for topic, count := range request.GetPartitionCounts() {
		for partition, owner := range owners[:count] {
			if owner != 0 {
				fmt.Println(request.GetTopics()[topic], partition, request.GetMembers()[owner-1].GetId())
			}
		}
		owners = owners[count:]
	}
	// Output:
	// orders 0 a
	// orders 1 b
	// payments 0 a
}
