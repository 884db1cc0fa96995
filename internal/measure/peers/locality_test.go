package main

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/assignkit/assignkit/bench"
)

// checkLocality checks that an assignor receives rack information. Without it,
// only about 140 partitions would stay in their owner's rack, and the
// comparison would be unfair.
func checkLocality(t *testing.T, p Peer, everyRack, lasts bool) {
	t.Helper()
	s := bench.Strategy{Spec: p.String(), Assignor: peerAssignor{p}}
	l, err := measureLocality(t.Context(), s, everyRack, 1)
	if err != nil {
		t.Fatal(err)
	}
	if l.end > 320 != lasts || l.moves > 0 != lasts || l.skew != 0 {
		t.Errorf("%s, a replica in every rack %v: %+v, want lasting locality: %v", p, everyRack, l, lasts)
	}
}

func TestFranzGetsRacksOfLeaders(t *testing.T) {
	checkLocality(t, franzPeer(kgo.CooperativeStickyBalancer(), true), true, true)
	checkLocality(t, franzPeer(kgo.CooperativeStickyBalancer(), false), true, false)
}

func TestJavaGetsRacksOfReplicas(t *testing.T) {
	java := openJava(t)
	java.racks = true
	defer func() { java.racks = false }()
	checkLocality(t, java.peers()[0], false, true)
	checkLocality(t, java.peers()[0], true, false)
}
