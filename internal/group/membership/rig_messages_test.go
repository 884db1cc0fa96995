package membership

import (
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

func cooperative(name string) Offer { return Offer{Name: name, Protocol: strategy.ProtocolCooperative} }

func eager(name string) Offer { return Offer{Name: name, Protocol: strategy.ProtocolEager} }

func partitionOfT(partition int32) strategy.TopicPartition {
	return strategy.TopicPartition{Topic: "t", Partition: partition}
}

// ofT lists partitions of topic t.
func ofT(partitions ...int32) []strategy.TopicPartitions {
	return []strategy.TopicPartitions{{Topic: "t", Partitions: partitions}}
}

// firstOf lists partition 0 of each topic.
func firstOf(topics ...string) []strategy.TopicPartitions {
	var list []strategy.TopicPartitions
	for _, topic := range topics {
		list = append(list, strategy.TopicPartitions{Topic: topic, Partitions: []int32{0}})
	}
	return list
}

// sequence returns n consecutive partition numbers.
func sequence(first, n int32) []int32 {
	list := make([]int32, n)
	for i := range list {
		list[i] = first + int32(i)
	}
	return list
}

// offsetAt returns an offset in a partition of topic t.
func offsetAt(partition int32, offset int64) wire.Offset {
	return wire.Offset{TopicPartition: partitionOfT(partition), Offset: offset}
}

// withMetadata lists one offset of t-0.
func withMetadata(offset int64, metadata string) []wire.Offset {
	return []wire.Offset{{TopicPartition: partitionOfT(0), Offset: offset, Metadata: metadata}}
}

// sizeOfT returns metadata of topic t without a topic id.
func sizeOfT(partitions int32) Metadata {
	return Metadata{Topics: []TopicCount{{Topic: "t", Partitions: partitions}}}
}

// incarnationOfT returns metadata in which topic t has two partitions. Another
// id means that the topic was recreated.
func incarnationOfT(id byte) Metadata {
	return Metadata{Topics: []TopicCount{{Topic: "t", Partitions: 2, ID: [16]byte{id}}}}
}

// incarnations returns metadata of topics t and u, with one partition each.
func incarnations(idOfT, idOfU byte) Metadata {
	return Metadata{Topics: []TopicCount{
		{Topic: "t", Partitions: 1, ID: [16]byte{idOfT}},
		{Topic: "u", Partitions: 1, ID: [16]byte{idOfU}},
	}}
}

// followUpIn returns a leader's hints that announce a follow-up rebalance.
func followUpIn(after, grace time.Duration) protocol.UserData {
	return protocol.UserData{FollowUp: &protocol.FollowUp{After: after, Grace: grace}}
}

func asFollower(generation int32) wire.JoinReply {
	return wire.JoinReply{MemberID: "me", Generation: generation, Protocol: "c", Leader: "other"}
}

func asLeader(generation int32) wire.JoinReply {
	members := []protocol.JoinMember{{ID: "me"}}
	return wire.JoinReply{MemberID: "me", Generation: generation, Protocol: "c", Leader: "me", Members: members}
}

func syncReply(tb testing.TB, partitions []strategy.TopicPartitions) wire.SyncReply {
	tb.Helper()
	return wire.SyncReply{Assignment: encode(tb, &protocol.Assignment{Partitions: partitions})}
}

func commitReply(codes ...wire.Code) wire.CommitReply { return wire.CommitReply{Codes: codes} }

func encode(tb testing.TB, message interface{ AppendBinary([]byte) ([]byte, error) }) []byte {
	tb.Helper()
	data, err := message.AppendBinary(nil)
	if err != nil {
		tb.Fatalf("AppendBinary() = %v, want no error", err)
	}
	return data
}
