package wire

import "time"

// Member epochs with a special meaning in the consumer protocol (KIP-848).
const (
	JoinEpoch        int32 = 0
	LeaveEpoch       int32 = -1
	StaticLeaveEpoch int32 = -2 // the broker keeps the partitions for a member with the same instance id
)

// TopicPartitions are partitions of a topic that is named by its id.
type TopicPartitions struct {
	ID         [16]byte
	Partitions []int32
}

// ConsumerHeartbeat is the ConsumerGroupHeartbeat request. A member uses it to
// join a group, to stay in it and to leave it.
type ConsumerHeartbeat struct {
	Group, MemberID, InstanceID string
	Epoch                       int32
	State                       *MemberState // nil if it has not changed
}

// MemberState is what a member reports in a full [ConsumerHeartbeat].
type MemberState struct {
	Rack      string
	Assignor  string // "" for the broker's default
	Rebalance time.Duration
	Topics    []string
	Regex     string // selects further topics; "" for none
	Owned     []TopicPartitions
}

// ConsumerHeartbeatReply is the response to [ConsumerHeartbeat].
type ConsumerHeartbeatReply struct {
	Code       Code
	Message    string // the broker's explanation of Code
	Epoch      int32
	Interval   time.Duration
	Throttle   time.Duration
	Assignment *[]TopicPartitions // all partitions that the member may own now; nil if unchanged
}

// ConsumerDescribe is the ConsumerGroupDescribe request.
type ConsumerDescribe struct{ Group string }

// ConsumerDescribeReply is the response to [ConsumerDescribe].
type ConsumerDescribeReply struct {
	Code            Code
	Throttle        time.Duration
	Epoch           int32
	AssignmentEpoch int32 // less than Epoch while the target assignment is out of date
	Members         []DescribedMember
	Bytes           int // the size of the response
}

// A DescribedMember is one member of a [ConsumerDescribeReply].
type DescribedMember struct {
	ID         string
	InstanceID string
	Epoch      int32
	Rack       string
	Topics     []string          // topics that the member subscribes to by name
	Owned      []TopicPartitions // newer brokers include partitions pending revocation
	Target     []TopicPartitions
}

func (ConsumerHeartbeat) request()    {}
func (ConsumerDescribe) request()     {}
func (ConsumerHeartbeatReply) reply() {}
func (ConsumerDescribeReply) reply()  {}
