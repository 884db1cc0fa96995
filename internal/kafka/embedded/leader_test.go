package embedded_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/kafka/transport"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

func TestRestartedStaticLeader(t *testing.T) {
	for _, tc := range []struct {
		name      string
		version   int16
		unsynced  bool // the predecessor stopped before its SyncGroup
		wantLeads bool
	}{
		{name: "follows in version 5", version: 5},
		{name: "follows in version 8", version: 8},
		{name: "leads in version 9", version: 9, wantLeads: true},
		{name: "leads a rebalance", version: 8, unsynced: true, wantLeads: true},
	} {
		embeddedtest.RunVirtual(t, tc.name, func(t *testing.T) {
			cluster := embeddedtest.Start(t, embedded.Options{})
			first := joinStatic(t, cluster, tc.version)
			if !tc.unsynced {
				send[*kmsg.SyncGroupResponse](t, cluster, &kmsg.SyncGroupRequest{
					Group: "billing", Generation: first.Generation, MemberID: first.MemberID,
				})
			}

			second := joinStatic(t, cluster, tc.version)

			wantLeader, wantMembers := first.MemberID, 0
			if tc.wantLeads {
				wantLeader, wantMembers = second.MemberID, 1
			}
			if second.LeaderID != wantLeader {
				t.Errorf("LeaderID = %q, want %q", second.LeaderID, wantLeader)
			}
			if len(second.Members) != wantMembers {
				t.Errorf("len(Members) = %d, want %d", len(second.Members), wantMembers)
			}
		})
	}
}

// joinStatic sends the first JoinGroup request of a static member's process.
func joinStatic(t *testing.T, cluster *embedded.Cluster, version int16) *kmsg.JoinGroupResponse {
	t.Helper()
	response := send[*kmsg.JoinGroupResponse](t, cluster, &kmsg.JoinGroupRequest{
		Version: version, Group: "billing", InstanceID: new("b1"),
		SessionTimeoutMillis: 10_000, RebalanceTimeoutMillis: 10_000,
		ProtocolType: "consumer", Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "range"}},
	})
	if response.ErrorCode != 0 {
		t.Fatalf("JoinGroup's error code = %d, want 0", response.ErrorCode)
	}
	return response
}

func send[R kmsg.Response](t *testing.T, cluster *embedded.Cluster, request kmsg.Request) R {
	t.Helper()
	broker, err := transport.Dial(t.Context(), cluster.Config("test"), cluster.Addrs()[0], embeddedtest.Patience)
	if err != nil {
		t.Fatal(err)
	}
	defer broker.Close()

	response, err := transport.Do[R](t.Context(), broker, request, embeddedtest.Patience)
	if err != nil {
		t.Fatal(err)
	}
	return response
}
