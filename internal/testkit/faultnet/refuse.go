package faultnet

import "github.com/twmb/franz-go/pkg/kmsg"

// Refuse puts an error code into the response to a consumer's request. Requests
// that would change the group do not reach the broker. Heartbeats do, so the
// member cannot expire, unless the caller has set Response.
func (x *Exchange) Refuse(code int16) {
	switch request := x.Request.(type) {
	case *kmsg.JoinGroupRequest, *kmsg.SyncGroupRequest, *kmsg.LeaveGroupRequest:
		x.Response = request.ResponseKind()
	case *kmsg.OffsetCommitRequest:
		x.Response = RefusedCommit(request, code)
	}

	switch r := x.Forward().(type) {
	case *kmsg.JoinGroupResponse:
		r.ErrorCode = code
	case *kmsg.SyncGroupResponse:
		r.ErrorCode = code
	case *kmsg.LeaveGroupResponse:
		r.ErrorCode = code
	case *kmsg.HeartbeatResponse:
		r.ErrorCode = code

	case *kmsg.DescribeGroupsResponse:
		for i := range r.Groups {
			r.Groups[i].ErrorCode = code
		}

	case *kmsg.FindCoordinatorResponse:
		r.ErrorCode = code
		for i := range r.Coordinators {
			r.Coordinators[i].ErrorCode = code
		}

	case *kmsg.MetadataResponse:
		for i := range r.Topics {
			r.Topics[i].ErrorCode, r.Topics[i].Partitions = code, nil
		}

	case *kmsg.OffsetFetchResponse:
		r.ErrorCode, r.Topics = code, nil
		for i := range r.Groups {
			r.Groups[i].ErrorCode, r.Groups[i].Topics = code, nil
		}

	case *kmsg.ListOffsetsResponse:
		for _, t := range r.Topics {
			for i := range t.Partitions {
				t.Partitions[i].ErrorCode, t.Partitions[i].Offset = code, -1
			}
		}

	case *kmsg.FetchResponse:
		for _, t := range r.Topics {
			for i := range t.Partitions {
				t.Partitions[i].ErrorCode, t.Partitions[i].RecordBatches = code, []byte{}
			}
		}
	}
}

// RefusedCommit returns a response with the code for every partition.
func RefusedCommit(request *kmsg.OffsetCommitRequest, code int16) *kmsg.OffsetCommitResponse {
	response := &kmsg.OffsetCommitResponse{Version: request.Version}
	for _, t := range request.Topics {
		topic := kmsg.OffsetCommitResponseTopic{Topic: t.Topic, TopicID: t.TopicID}
		for _, p := range t.Partitions {
			refusal := kmsg.OffsetCommitResponseTopicPartition{Partition: p.Partition, ErrorCode: code}
			topic.Partitions = append(topic.Partitions, refusal)
		}
		response.Topics = append(response.Topics, topic)
	}
	return response
}
