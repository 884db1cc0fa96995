package fakecluster

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/internal/kafka/nullable"
	"github.com/assignkit/assignkit/internal/testkit/consumergroup"
)

// ConsumerSessionTimeout is the default of group.consumer.session.timeout.ms.
const ConsumerSessionTimeout = 15 * time.Second

// newConsumerGroup returns the cluster's only KIP-848 group. Its default
// assignor moves many partitions in each rebalance.
func (c *Cluster) newConsumerGroup() *consumergroup.Group {
	return consumergroup.New(consumergroup.Config{
		Assignor:          cmp.Or(c.options.ConsumerAssignor, "roundrobin"),
		SessionTimeout:    cmp.Or(c.options.ConsumerSession, ConsumerSessionTimeout),
		HeartbeatInterval: cmp.Or(c.options.ConsumerHeartbeat, 3*time.Second),
		Now:               func() time.Duration { return time.Since(c.groups.began) },
		Topics: func() (list []consumergroup.Topic) {
			for _, name := range slices.Sorted(maps.Keys(c.state.topics)) {
				t := c.state.topics[name]
				list = append(list, consumergroup.Topic{Topic: name, ID: t.id, Partitions: int32(len(t.partitions))})
			}
			return list
		},
	})
}

// AddDepartedMember adds a static member of the consumer protocol that has just
// shut down.
func (c *Cluster) AddDepartedMember(instance, regex, rack string) {
	defer c.lock()()
	for _, epoch := range []int32{wire.JoinEpoch, wire.StaticLeaveEpoch} {
		c.groups.consumer.Heartbeat(&wire.ConsumerHeartbeat{
			MemberID: "departed-" + instance, InstanceID: instance, Epoch: epoch,
			State: &wire.MemberState{Regex: regex, Rack: rack},
		})
	}
}

func (c *Cluster) consumerHeartbeat(request *kmsg.ConsumerGroupHeartbeatRequest) kmsg.Response {
	switch {
	case request.RackID != nil && *request.RackID == "":
		return &kmsg.ConsumerGroupHeartbeatResponse{ErrorCode: int16(wire.InvalidRequest)}
	case request.ServerAssignor != nil && *request.ServerAssignor == "":
		return &kmsg.ConsumerGroupHeartbeatResponse{ErrorCode: int16(wire.UnsupportedAssignor)}
	}

	// The group has no timers, so timeouts take effect when a request arrives.
	group := c.groups.consumer
	group.Expire()

	heartbeat := &wire.ConsumerHeartbeat{
		MemberID: request.MemberID, InstanceID: nullable.Text(request.InstanceID), Epoch: request.MemberEpoch,
	}
	if request.Topics != nil {
		heartbeat.State = &wire.MemberState{
			Rack: nullable.Text(request.RackID), Topics: request.SubscribedTopicNames,
			Regex:     nullable.Text(request.SubscribedTopicRegex),
			Rebalance: time.Duration(request.RebalanceTimeoutMillis) * time.Millisecond,
		}
		if request.SubscribedTopicRegex == nil { // null means unchanged
			heartbeat.State.Regex = group.Regex(heartbeat.MemberID, heartbeat.InstanceID)
		}
		for _, t := range request.Topics {
			owned := wire.TopicPartitions{ID: t.TopicID, Partitions: t.Partitions}
			heartbeat.State.Owned = append(heartbeat.State.Owned, owned)
		}
	}

	reply := group.Heartbeat(heartbeat)
	response := &kmsg.ConsumerGroupHeartbeatResponse{
		ErrorCode: int16(reply.Code), MemberID: &request.MemberID, MemberEpoch: reply.Epoch,
		HeartbeatIntervalMillis: int32(reply.Interval.Milliseconds()),
	}
	if reply.Assignment != nil {
		response.Assignment = &kmsg.ConsumerGroupHeartbeatResponseAssignment{}
		for _, t := range *reply.Assignment {
			response.Assignment.Topics = append(response.Assignment.Topics,
				kmsg.ConsumerGroupHeartbeatResponseAssignmentTopic{TopicID: t.ID, Partitions: t.Partitions})
		}
	}
	return response
}

func (c *Cluster) consumerDescribe(r *kmsg.ConsumerGroupDescribeRequest) kmsg.Response {
	c.groups.consumer.Expire()
	reply := c.groups.consumer.Describe()
	group := kmsg.ConsumerGroupDescribeResponseGroup{
		Group: r.Groups[0], ErrorCode: int16(reply.Code), Epoch: reply.Epoch, AssignmentEpoch: reply.AssignmentEpoch,
	}
	for _, m := range reply.Members {
		member := kmsg.ConsumerGroupDescribeResponseGroupMember{
			MemberID: m.ID, MemberEpoch: m.Epoch, SubscribedTopics: m.Topics,
			InstanceID: nullable.Of(m.InstanceID), RackID: nullable.Of(m.Rack),
			Assignment: assignmentOf(m.Owned), TargetAssignment: assignmentOf(m.Target),
		}
		group.Members = append(group.Members, member)
	}
	return &kmsg.ConsumerGroupDescribeResponse{Groups: []kmsg.ConsumerGroupDescribeResponseGroup{group}}
}

func assignmentOf(list []wire.TopicPartitions) (a kmsg.Assignment) {
	for _, t := range list {
		a.TopicPartitions = append(a.TopicPartitions,
			kmsg.AssignmentTopicPartition{TopicID: t.ID, Partitions: t.Partitions})
	}
	return a
}

// commit stores offsets in the classic coordinator. For a KIP-848 group it
// checks the member's epoch but not partition ownership, as Kafka does.
func (c *Cluster) commit(conn *connection, r wire.Commit) wire.Code {
	c.groups.consumer.Expire()
	code := c.groups.consumer.CheckEpoch(r.MemberID, r.Generation)
	if code != wire.GroupIDNotFound && !holdsReports(r.Group) {
		if code != wire.None {
			return code
		}
		r.MemberID, r.Generation = "", -1
	}
	return c.ask[wire.CommitReply](conn, r).Codes[0]
}
