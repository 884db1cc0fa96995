package membership

import (
	"fmt"
	"maps"
	"reflect"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

// manyPartitions is more than the user data has space to list.
const manyPartitions = 30_000

func TestJoinReportsAttributesAndPreviousPartitions(t *testing.T) {
	tests := map[string]struct {
		offers       []Offer // the test reads the first one's metadata
		assigned     []int32
		wantPrevious bool
	}{
		"eager":                    {offers: []Offer{eager("c")}, assigned: []int32{0}, wantPrevious: true},
		"eager without partitions": {offers: []Offer{eager("c")}},
		"cooperative":              {offers: []Offer{cooperative("c")}, assigned: []int32{0, 1}},
		"cooperative beside eager": {
			offers: []Offer{cooperative("c"), eager("d")}, assigned: []int32{0, 1}, wantPrevious: true,
		},
		"eager beside cooperative": {
			offers: []Offer{eager("c"), cooperative("d")}, assigned: []int32{0, 1}, wantPrevious: true,
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			labels := map[string]string{"k": "v"}
			r := newJoiningRig(t, Config{Offers: test.offers, Rack: "r", Labels: labels, Capacity: 3})
			r.completeRound(1, test.assigned...)
			r.finishCallbackIfAny()

			r.rejoin()
			r.finishCallbackIfAny() // an eager member's Revoke

			if got, want := r.sentSubscription().Rack, "r"; got != want {
				t.Errorf("Subscription.Rack = %q, want %q", got, want)
			}
			data := r.sentUserData()
			if !maps.Equal(data.Labels, labels) || data.Capacity != 3 {
				t.Errorf("UserData = %+v, want labels %v and capacity 3", data, labels)
			}
			if sent := data.Previous != nil; sent != test.wantPrevious {
				t.Fatalf("UserData.Previous = %+v, want it set: %t", data.Previous, test.wantPrevious)
			}
			want := ofT(test.assigned...)
			if got := data.Previous; got != nil && (got.Generation != 1 || !reflect.DeepEqual(got.Partitions, want)) {
				t.Errorf("UserData.Previous = %+v, want %v in generation 1", got, want)
			}
		})
	}
}

func TestEagerMemberDoesNotReportLostPartitionsAsPrevious(t *testing.T) {
	r := newStableRig(t, Config{Offers: []Offer{eager("c")}})

	r.heartbeat(wire.UnknownMemberID)
	r.finishCallback()
	r.awaitRequest()

	if got := r.sentUserData().Previous; got != nil {
		t.Errorf("UserData.Previous = %+v, want nil", got)
	}
}

// newRevokingWithCommitRig returns a member in the returned Revoke of t-1,
// whose commit is in flight.
func newRevokingWithCommitRig(t *testing.T) (*rig, *Callback) {
	t.Helper()
	r := newStableRig(t, Config{})
	r.step(incarnationOfT(1)) // starts a rebalance
	r.completeRound(2, 0, 1)
	r.commit(1, 1, 5)
	r.rejoin()
	r.completeRound(3, 0)
	return r, r.wantCallback(Revoke, "t[1]")
}

func TestRevokedPartitionIsClaimedUntilItsCommitCompletes(t *testing.T) {
	r, revoke := newRevokingWithCommitRig(t)

	r.step(CallbackDone{ID: revoke.ID})
	r.heartbeat(wire.RebalanceInProgress)

	r.wantJoinClaiming("t[0-1]")
	r.wantPartitions("UserData.Releasing", newSet(r.sentUserData().Releasing), "t[1]")
}

func TestRevokedPartitionIsNotClaimedAfterItsTopicIsRecreated(t *testing.T) {
	r, revoke := newRevokingWithCommitRig(t)

	r.step(incarnationOfT(2))
	r.step(CallbackDone{ID: revoke.ID})

	r.wantJoinClaiming("t[0]")
	r.wantPartitions("UserData.Releasing", newSet(r.sentUserData().Releasing), "nothing")
}

// newManyPartitionsRig returns a member that processes manyPartitions in
// generation 7. Its topic has twice as many.
func newManyPartitionsRig(t *testing.T, cfg Config) *rig {
	t.Helper()
	r := newRig(t, cfg)
	r.stepKeepingOutput(sizeOfT(2 * manyPartitions))
	r.findCoordinator()
	r.completeRound(7, sequence(0, manyPartitions)...)
	r.finishCallback()
	return r
}

func wantTruncated(t *testing.T, name string, list []strategy.TopicPartitions) {
	t.Helper()
	if got, least := len(newSet(list)), protocol.MaxUserData/5; got < least || got >= manyPartitions {
		t.Errorf("%s has %d partitions, want at least %d and fewer than %d", name, got, least, manyPartitions)
	}
}

func TestEagerMemberTruncatesPreviousPartitions(t *testing.T) {
	r := newManyPartitionsRig(t, Config{Offers: []Offer{eager("c")}})

	r.rejoin()
	r.finishCallback()

	data := r.sentUserData()
	if data.Previous == nil || data.Previous.Generation != 7 {
		t.Fatalf("UserData.Previous = %+v, want generation 7", data.Previous)
	}
	wantTruncated(t, "UserData.Previous", data.Previous.Partitions)
	r.wantPartitions("UserData.Releasing", newSet(data.Releasing), "nothing")
}

func TestCooperativeMemberTruncatesReleasingPartitions(t *testing.T) {
	r := newManyPartitionsRig(t, Config{})
	r.rejoin()
	r.completeRound(8, 0)

	r.heartbeat(wire.RebalanceInProgress) // the member joins while Revoke runs

	wantTruncated(t, "UserData.Releasing", r.sentUserData().Releasing)
}

// A partition takes four bytes, so the labels leave every possible remainder.
func TestPreviousPartitionsFillFreeSpaceInUserData(t *testing.T) {
	for length := range 4 {
		t.Run(fmt.Sprintf("label of %d bytes", length), func(t *testing.T) {
			labels := map[string]string{"k": strings.Repeat("x", length)}
			r := newManyPartitionsRig(t, Config{Offers: []Offer{eager("c")}, Labels: labels})

			r.rejoin()
			r.finishCallback()

			if free := protocol.MaxUserData - len(r.sentSubscription().UserData); free < 0 || free > 3 {
				t.Errorf("free space in the user data = %d bytes, want 0 to 3", free)
			}
		})
	}
}

func TestReleasingAndExpectedPartitionsShareUserData(t *testing.T) {
	// A partition takes four bytes. The other fields and the lists' headers
	// take the space of fewer than 30 partitions.
	const whole, half = protocol.MaxUserData/4 - 30, protocol.MaxUserData/8 - 30
	tests := map[string]struct {
		coming                     int32
		minExpecting, minReleasing int
	}{
		"none coming": {coming: 0, minExpecting: 0, minReleasing: whole},
		"one coming":  {coming: 1, minExpecting: 1, minReleasing: half},
		// These alone would take more than half of the space.
		"many coming": {coming: 16_000, minExpecting: half, minReleasing: half},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			r := newManyPartitionsRig(t, Config{HandOver: true})
			coming := sequence(manyPartitions, test.coming)
			r.rejoin()
			r.reply(asFollower(8))
			r.syncWithHints(protocol.UserData{Coming: ofT(coming...)}, 0)

			r.heartbeat(wire.RebalanceInProgress)
			r.awaitRequest() // the member joins once it stops waiting for Revoke

			data := r.sentUserData()
			if got := len(newSet(data.Expecting)); got < test.minExpecting || got > len(coming) {
				t.Errorf("UserData.Expecting has %d partitions, want %d to %d", got, test.minExpecting, len(coming))
			}
			if got := len(newSet(data.Releasing)); got < test.minReleasing {
				t.Errorf("UserData.Releasing has %d partitions, want at least %d", got, test.minReleasing)
			}
		})
	}
}
