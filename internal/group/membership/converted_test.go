package membership

import (
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

// completeRound responds to a JoinGroup and its SyncGroup. An empty leader
// means that the group was converted to the consumer protocol.
func (r *rig) completeRound(generation int32, leader string, data []byte) {
	r.t.Helper()
	r.reply(wire.JoinReply{MemberID: "me", Generation: generation, Protocol: "c", Leader: leader})
	r.reply(wire.SyncReply{Assignment: data})
}

// convertedRig returns a classic member whose group was converted to the
// consumer protocol. The member owns t-0 and t-1 in epoch 5.
func convertedRig(t *testing.T, cfg Config) *rig {
	r := newRig(t, cfg)
	r.stable()
	r.beat()
	r.reply(wire.HeartbeatReply{Code: wire.RebalanceInProgress})
	r.completeRound(5, "", assignment(t, 0, 1))
	return r
}

func TestSkippedEpochsLoseNothing(t *testing.T) {
	for name, test := range map[string]struct {
		code   wire.Code
		leader string
		wait   time.Duration // delay of the JoinGroup response
		want   Kind
	}{
		"converted":      {wire.RebalanceInProgress, "", 0, Revoke},
		"downgraded":     {wire.IllegalGeneration, "other", 0, Revoke},
		"missed a round": {wire.IllegalGeneration, "other", time.Minute, Lost},
	} {
		t.Run(name, func(t *testing.T) {
			r := convertedRig(t, Config{})
			r.beat()
			r.reply(wire.HeartbeatReply{Code: test.code})
			if owned := r.said().Owned; len(owned) != 1 || r.out.Callback != nil {
				t.Fatalf("claims %v: %s", owned, DescribeOutput(&r.out))
			}
			r.now += test.wait
			r.completeRound(9, test.leader, assignment(t, 0))
			if c := r.out.Callback; c == nil || c.Kind != test.want || DescribePartitions(c.Partitions) != "t[1]" {
				t.Error(DescribeOutput(&r.out))
			}
		})
	}
}

// After its group returns to the classic protocol, an eager member must guess
// the generation in order to commit. It tries a limited number of generations.
func TestEagerMemberSearchesGeneration(t *testing.T) {
	r := newRig(t, Config{Offers: []Offer{{Name: "c"}}})
	r.reply(wire.FindCoordinatorReply{Node: 1})
	r.completeRound(1, "", assignment(t, 0, 1))
	r.step(CallbackDone{ID: r.out.Callback.ID})
	r.beat()
	for want := int32(2); want <= 1+maxEpochLag; want++ {
		r.reply(wire.HeartbeatReply{Code: wire.IllegalGeneration})
		if r.m.generation != want || r.m.callbacks.running.Kind != Revoke {
			t.Fatalf("want generation %d: %s", want, r.m.Describe())
		}
	}
	r.reply(wire.HeartbeatReply{Code: wire.IllegalGeneration})
	if r.m.generation != strategy.NoGeneration {
		t.Errorf("searches on: %s", r.m.Describe())
	}
}

func TestShutdownInConvertedGroup(t *testing.T) {
	r := convertedRig(t, Config{HandOver: true})
	r.step(Leave{})
	r.completeRound(5, "", assignment(t, 0, 1))
	if r.m.state != Leaving {
		t.Errorf("waits for a hand-over: %s", r.m.Describe())
	}
}

func TestDrainInConvertedGroup(t *testing.T) {
	r := newRig(t, Config{})
	r.stable()
	r.step(Drain{})
	r.completeRound(2, "", assignment(t, 0, 1))
	if topics := r.said().Topics; len(topics) > 0 {
		t.Errorf("subscribes to %v", topics)
	}
	r.completeRound(3, "", assignment(t, 0, 1))
	r.step(Capacity{To: 1})
	if len(r.said().Topics) != 1 {
		t.Error("does not subscribe again")
	}
}

func TestStaticRestartAndConversion(t *testing.T) {
	for name, test := range map[string]struct {
		leader     string
		heard, own protocol.Conversion
		rejoins    bool
	}{
		"unchanged":           {"other", protocol.ConversionAllowed, protocol.ConversionAllowed, false},
		"still unstated":      {"other", protocol.ConversionUnstated, 0, false},
		"an earlier leader":   {"other", 0, protocol.ConversionAllowed, false},
		"upgraded":            {"other", protocol.ConversionUnstated, protocol.ConversionAllowed, true},
		"refuses now":         {"other", protocol.ConversionAllowed, protocol.ConversionRefused, true},
		"possibly downgraded": {"", 0, protocol.ConversionAllowed, true},
	} {
		r := newRig(t, Config{InstanceID: "i", Conversion: test.own})
		r.reply(wire.FindCoordinatorReply{Node: 1})
		u := protocol.UserData{Conversion: test.heard, Checksum: protocol.Checksum([]string{"t"}, "", r.m.described())}
		var a protocol.Assignment
		a.UserData, _ = u.AppendBinary(nil)
		data, _ := a.AppendBinary(nil)
		r.completeRound(1, test.leader, data)
		if r.m.state == Joining != test.rejoins {
			t.Errorf("%s: %s", name, r.m.Describe())
		}
	}
}

func TestStaticRestartWithoutChecksum(t *testing.T) {
	// This is a version 3 assignment that lists the topic "t" without
	// partitions.
	const listed, null = "\x00\x03\x00\x00\x00\x01\x00\x01t\x00\x00\x00\x00", "\xff\xff\xff\xff"
	plain := Config{Conversion: protocol.ConversionIfPlain}
	for name, test := range map[string]struct {
		cfg     Config
		data    string
		rejoins bool
	}{
		"unchanged":      {plain, listed + null, false},
		"allows now":     {Config{Conversion: protocol.ConversionAllowed}, listed + null, false},
		"a new topic":    {plain, "\x00\x03\x00\x00\x00\x00" + null, true},
		"another client": {plain, "\x00\x00\x00\x00\x00\x00" + null, false},
		"was not plain":  {plain, listed + "\x00\x00\x00\x00", true},
		"capacity":       {Config{Conversion: protocol.ConversionAllowed, Capacity: 2}, listed + null, true},
		"own assignors":  {Config{Conversion: protocol.ConversionAllowed, OwnAssignors: true}, listed + null, true},
		"refuses now":    {Config{Conversion: protocol.ConversionRefused}, listed + null, true},

		// A Sarama leader uses capacities, but sends no checksum if it cannot
		// look up instance ids.
		"Sarama leads": {Config{OwnAssignors: true, Capacity: 2}, "\x00\x00\x00\x00\x00\x00" + null, true},
	} {
		test.cfg.InstanceID = "i"
		r := newRig(t, test.cfg)
		r.reply(wire.FindCoordinatorReply{Node: 1})
		r.completeRound(1, "other", []byte(test.data))
		if r.m.state == Joining != test.rejoins {
			t.Errorf("%s: %s", name, r.m.Describe())
		}
	}
}
