package fakecluster

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/internal/testkit/faultnet"
)

// A Request is a request on its way to a broker.
type Request struct {
	Client   string
	Broker   int32
	Software string       // the library that has opened the connection, as its ApiVersions names it
	Body     kmsg.Request // must not be changed
}

// A Fault says what goes wrong with one request. The zero value is no fault.
type Fault struct {
	// Delay holds the request, and the later ones of its connection. They reach
	// the broker even if the client has closed the connection meanwhile.
	Delay time.Duration
	// Silence drops the response, and all later traffic of the connection.
	Silence bool
	// Disconnect closes the connection in place of the response.
	Disconnect bool
	// Refuse leaves the request unapplied. The response has a retriable error
	// that Kafka gives for that kind of request.
	Refuse bool
}

// intercept returns the fault for a request. The caller must not hold the
// mutex.
func (c *Cluster) intercept(conn *connection, request kmsg.Request) Fault {
	if c.options.Intercept == nil {
		return Fault{}
	}
	if r, ok := request.(*kmsg.ApiVersionsRequest); ok {
		conn.software = r.ClientSoftwareName
	}
	r := Request{Client: conn.client.name, Broker: conn.broker.id, Software: conn.software, Body: request}
	return c.options.Intercept(r)
}

// refuse responds as a broker does while a leader or a coordinator moves. It
// returns nil if the connection is to be closed.
func (c *Cluster) refuse(conn *connection, request kmsg.Request) kmsg.Response {
	switch r := request.(type) {
	case *kmsg.ApiVersionsRequest: // has no retriable error
		return nil
	case *kmsg.MetadataRequest:
		return withoutLeaders(conn.broker.metadata(conn.broker.view(), r))
	case *kmsg.FindCoordinatorRequest:
		code := kerr.CoordinatorNotAvailable.Code
		return findCoordinator(r, kmsg.FindCoordinatorResponse{ErrorCode: code, NodeID: -1, Port: -1})
	case *kmsg.FetchRequest:
		return conn.broker.refuseFetch(r)
	case *kmsg.ListOffsetsRequest:
		return listOffsets(r, notLeader)
	case *kmsg.OffsetForLeaderEpochRequest:
		return offsetForLeaderEpoch(r, notLeader)
	case *kmsg.ProduceRequest:
		return produceResponse(r, func([]byte) int16 { return kerr.NotEnoughReplicas.Code })
	case *kmsg.InitProducerIDRequest:
		return &kmsg.InitProducerIDResponse{ErrorCode: kerr.CoordinatorLoadInProgress.Code, ProducerID: -1}
	case *kmsg.AddPartitionsToTxnRequest:
		return addPartitionsResponse(r, kerr.ConcurrentTransactions.Code)
	case *kmsg.AddOffsetsToTxnRequest:
		return &kmsg.AddOffsetsToTxnResponse{ErrorCode: kerr.ConcurrentTransactions.Code}
	case *kmsg.EndTxnRequest:
		return &kmsg.EndTxnResponse{ErrorCode: kerr.NotCoordinator.Code}
	}
	return c.refuseGroupRequest(request, kerr.NotCoordinator.Code)
}

func (c *Cluster) refuseGroupRequest(request kmsg.Request, code int16) kmsg.Response {
	switch r := request.(type) {
	case *kmsg.JoinGroupRequest:
		return &kmsg.JoinGroupResponse{ErrorCode: code, Generation: -1, MemberID: r.MemberID}
	case *kmsg.SyncGroupRequest:
		return &kmsg.SyncGroupResponse{ErrorCode: code}
	case *kmsg.HeartbeatRequest:
		return &kmsg.HeartbeatResponse{ErrorCode: code}
	case *kmsg.LeaveGroupRequest:
		return &kmsg.LeaveGroupResponse{ErrorCode: code}
	case *kmsg.ConsumerGroupHeartbeatRequest:
		return &kmsg.ConsumerGroupHeartbeatResponse{ErrorCode: code}
	case *kmsg.DescribeGroupsRequest:
		groups := []kmsg.DescribeGroupsResponseGroup{{Group: r.Groups[0], ErrorCode: code}}
		return &kmsg.DescribeGroupsResponse{Groups: groups}
	case *kmsg.ConsumerGroupDescribeRequest:
		groups := []kmsg.ConsumerGroupDescribeResponseGroup{{Group: r.Groups[0], ErrorCode: code}}
		return &kmsg.ConsumerGroupDescribeResponse{Groups: groups}
	case *kmsg.OffsetFetchRequest:
		return refuseOffsetFetch(r, code)
	case *kmsg.OffsetCommitRequest:
		return faultnet.RefusedCommit(r, code)
	case *kmsg.TxnOffsetCommitRequest:
		return txnOffsetCommitResponse(r, func(wire.Offset) int16 { return code })
	}
	c.t.Errorf("the fake cannot refuse %s; add it to Cluster.refuse", kmsg.NameForKey(request.Key()))
	return nil
}

func withoutLeaders(response *kmsg.MetadataResponse) kmsg.Response {
	for _, t := range response.Topics {
		for i := range t.Partitions {
			t.Partitions[i].ErrorCode = kerr.LeaderNotAvailable.Code
			t.Partitions[i].Leader = -1
		}
	}
	return response
}

// refuseFetch evicts the session of an incremental fetch. In a full fetch, it
// denies that the broker leads the partitions.
func (b *broker) refuseFetch(r *kmsg.FetchRequest) kmsg.Response {
	delete(b.sessions, r.SessionID)
	response := kmsg.NewPtrFetchResponse()
	if r.SessionEpoch != openSession && r.SessionEpoch != noSession {
		response.ErrorCode = kerr.FetchSessionIDNotFound.Code
		return response
	}
	for _, t := range r.Topics {
		results := kmsg.FetchResponseTopic{Topic: t.Topic, TopicID: t.TopicID}
		for _, p := range t.Partitions {
			result := kmsg.NewFetchResponseTopicPartition()
			result.Partition = p.Partition
			result.ErrorCode = kerr.NotLeaderForPartition.Code
			result.HighWatermark = -1
			results.Partitions = append(results.Partitions, result)
		}
		response.Topics = append(response.Topics, results)
	}
	return response
}
