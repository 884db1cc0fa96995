package faultnet

import (
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Redpanda makes the coordinator of an embedded cluster respond to a restarted
// static leader as Redpanda does. The response names it as the leader, and lists
// the members, although the group stays stable and ignores its assignment.
//
// The group's members must all be static, offer one protocol, and send their
// requests through Edit. The zero value is ready to use.
type Redpanda struct {
	mu      sync.Mutex
	members map[string]kmsg.JoinGroupResponseMember // by instance ID
}

// Edit is a function for [Proxy.SetEdit].
func (r *Redpanda) Edit(x *Exchange) {
	switch request := x.Request.(type) {
	case *kmsg.ApiVersionsRequest:
		LimitVersion(x, kmsg.JoinGroup, 6) // it cannot tell a leader to skip the assignment
	case *kmsg.JoinGroupRequest:
		if response := x.Forward().(*kmsg.JoinGroupResponse); response.ErrorCode == 0 {
			r.joined(request, response)
		}
	}
}

func (r *Redpanda) joined(request *kmsg.JoinGroupRequest, response *kmsg.JoinGroupResponse) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.members == nil {
		r.members = map[string]kmsg.JoinGroupResponseMember{}
	}
	r.members[*request.InstanceID] = kmsg.JoinGroupResponseMember{
		MemberID: response.MemberID, InstanceID: request.InstanceID, ProtocolMetadata: request.Protocols[0].Metadata,
	}

	// Kafka names the member's former ID, which also begins with its instance ID.
	if response.LeaderID != response.MemberID && strings.HasPrefix(response.LeaderID, *request.InstanceID+"-") {
		response.LeaderID = response.MemberID
		response.Members = slices.Collect(maps.Values(r.members))
	}
}

// LimitVersion makes the broker support a request only up to a version. It
// changes the response to ApiVersions, and ignores other exchanges.
func LimitVersion(x *Exchange, key kmsg.Key, highest int16) {
	if x.Request.Key() != kmsg.ApiVersions.Int16() {
		return
	}
	supported := x.Forward().(*kmsg.ApiVersionsResponse).ApiKeys
	for i := range supported {
		if supported[i].ApiKey == key.Int16() {
			supported[i].MaxVersion = min(supported[i].MaxVersion, highest)
		}
	}
}
