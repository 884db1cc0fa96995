package membership

import (
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

// noLeader in a JoinGroup response means that the broker has converted the
// group to the consumer protocol.
const noLeader = ""

// replyWithLeader responds to JoinGroup.
func (r *rig) replyWithLeader(generation int32, leader string) {
	r.t.Helper()
	join := asFollower(generation)
	join.Leader = leader
	r.reply(join)
}

// completeConvertedRound is like completeRound, in a converted group.
func (r *rig) completeConvertedRound(epoch int32, partitions ...int32) {
	r.t.Helper()
	r.replyWithLeader(epoch, noLeader)
	r.sync(partitions...)
}

// newConvertedRig returns a classic member of a converted group. It owns t-0
// and t-1 in epoch 5.
func newConvertedRig(t *testing.T, cfg Config) *rig {
	t.Helper()
	r := newStableRig(t, cfg)
	r.heartbeat(wire.RebalanceInProgress)
	r.completeConvertedRound(5, 0, 1)
	return r
}

// The member goes from epoch 5 to 9. In a classic group, that would mean missed
// rounds. Here it does so only after the rebalance timeout, which is a minute.
func TestSkippedEpochsLosePartitionsOnlyAfterRebalanceTimeout(t *testing.T) {
	tests := map[string]struct {
		code      wire.Code // of the heartbeat
		leader    string
		joinTakes time.Duration
		want      Kind
	}{
		"still converted": {code: wire.RebalanceInProgress, leader: noLeader, want: Revoke},
		"downgraded":      {code: wire.IllegalGeneration, leader: "other", want: Revoke},
		"missed a round":  {code: wire.IllegalGeneration, leader: "other", joinTakes: time.Minute, want: Lost},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			r := newConvertedRig(t, Config{})
			r.heartbeat(test.code)
			r.wantJoinClaiming("t[0-1]")
			r.wantNoCallback()

			r.now += test.joinTakes
			r.replyWithLeader(9, test.leader)
			r.sync(0)

			r.wantCallback(test.want, "t[1]")
		})
	}
}

// The member needs the generation in order to commit, and no response names it.
func TestEagerMemberTriesLimitedNumberOfGenerationsAfterDowngrade(t *testing.T) {
	r := newJoiningRig(t, Config{Offers: []Offer{eager("c")}})
	r.completeConvertedRound(1, 0, 1)
	r.finishCallback()
	r.awaitRequest()

	for want := int32(2); want <= 1+maxEpochLag; want++ {
		r.reply(wire.HeartbeatReply{Code: wire.IllegalGeneration})

		if r.m.generation != want || r.m.callbacks.running.Kind != Revoke {
			t.Fatalf("Describe() = %q, want generation %d and a running Revoke", r.m.Describe(), want)
		}
	}
	r.reply(wire.HeartbeatReply{Code: wire.IllegalGeneration})

	if r.m.generation != strategy.NoGeneration {
		t.Errorf("Describe() = %q, want no generation", r.m.Describe())
	}
}

func TestShutdownInConvertedGroupAwaitsNoHandOver(t *testing.T) {
	r := newConvertedRig(t, Config{HandOver: true})

	r.step(Leave{})
	r.completeConvertedRound(5, 0, 1)

	r.wantState(Leaving)
}

func TestMemberOfConvertedGroupUnsubscribesWhileDraining(t *testing.T) {
	r := newStableRig(t, Config{})

	r.step(Drain{})
	r.completeConvertedRound(2, 0, 1)

	r.wantJoinWithTopics()

	r.completeConvertedRound(3, 0, 1)
	r.step(Capacity{To: 1})

	r.wantJoinWithTopics("t")
}

func TestRestartedStaticMemberRejoinsIfItsConversionSettingChanged(t *testing.T) {
	const (
		allowed  = protocol.ConversionAllowed
		refused  = protocol.ConversionRefused
		unstated = protocol.ConversionUnstated
	)
	tests := map[string]struct {
		leader      string
		echoed, own protocol.Conversion // echoed is the previous instance's, as the leader saw it
		want        State
	}{
		"unchanged":             {leader: "other", echoed: allowed, own: allowed, want: Stable},
		"still unstated":        {leader: "other", echoed: unstated, want: Stable},
		"leader echoes nothing": {leader: "other", own: allowed, want: Stable},
		"newly allowed":         {leader: "other", echoed: unstated, own: allowed, want: Joining},
		"newly refused":         {leader: "other", echoed: allowed, own: refused, want: Joining},
		"possibly downgraded":   {leader: noLeader, own: allowed, want: Joining},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			r := newJoiningRig(t, Config{InstanceID: "i", Conversion: test.own})
			checksum := protocol.Checksum([]string{"t"}, "", r.m.attributes())
			hints := protocol.UserData{Conversion: test.echoed, Checksum: checksum}
			assignment := protocol.Assignment{UserData: encode(t, &hints)}

			r.replyWithLeader(1, test.leader)
			r.reply(wire.SyncReply{Assignment: encode(t, &assignment)})

			r.wantState(test.want)
		})
	}
}

// A restarted static member gets the assignment of its previous instance, and
// must rejoin if it differs from that instance. A leader that omits the
// checksum to allow a conversion describes the instance in two other ways:
//
//   - The assignment lists every subscribed topic, even without partitions.
//   - Its user data is null if the instance was plain, and empty otherwise.
//
// A member is "plain" if it has no labels, has the default capacity and is not
// draining. It stays stable only if both instances are plain, the topics are
// the same, and it still allows the conversion.
func TestRestartedStaticMemberWithoutChecksumRejoinsIfItMayHaveChanged(t *testing.T) {
	// An encoded assignment has a version, topics and user data. assignkit
	// writes version 3, so version 0 shows that another client leads.
	const (
		version0 = "\x00\x00"
		version3 = "\x00\x03"

		noTopics = "\x00\x00\x00\x00"
		topicT   = "\x00\x00\x00\x01" + "\x00\x01t" + "\x00\x00\x00\x00" // one topic, its name, no partitions

		nullData  = "\xff\xff\xff\xff" // length -1
		emptyData = "\x00\x00\x00\x00" // length 0

		usual = version3 + topicT + nullData // the previous instance was plain, and subscribed to t
	)
	plain := Config{Conversion: protocol.ConversionIfPlain}
	tests := map[string]struct {
		cfg        Config
		assignment string
		want       State
	}{
		"unchanged":     {cfg: plain, assignment: usual, want: Stable},
		"new topic":     {cfg: plain, assignment: version3 + noTopics + nullData, want: Joining},
		"newly allowed": {cfg: Config{Conversion: protocol.ConversionAllowed}, assignment: usual, want: Stable},
		"newly refused": {cfg: Config{Conversion: protocol.ConversionRefused}, assignment: usual, want: Joining},

		// Such a leader's assignment shows nothing to compare with.
		"another client leads": {cfg: plain, assignment: version0 + noTopics + nullData, want: Stable},

		"previous instance had labels or a capacity": {
			cfg:        plain,
			assignment: version3 + topicT + emptyData,
			want:       Joining,
		},
		"new instance has a capacity": {
			cfg:        Config{Conversion: protocol.ConversionAllowed, Capacity: 2},
			assignment: usual,
			want:       Joining,
		},

		// Such assignors may use the rack, which the assignment does not show.
		"own assignors": {
			cfg:        Config{Conversion: protocol.ConversionAllowed, OwnAssignors: true},
			assignment: usual,
			want:       Joining,
		},

		// A Sarama leader uses capacities, but sends no checksum if it cannot
		// look up instance ids.
		"Sarama leads": {
			cfg:        Config{OwnAssignors: true, Capacity: 2},
			assignment: version0 + noTopics + nullData,
			want:       Joining,
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			test.cfg.InstanceID = "i"
			r := newJoiningRig(t, test.cfg)

			r.reply(asFollower(1))
			r.reply(wire.SyncReply{Assignment: []byte(test.assignment)})

			r.wantState(test.want)
		})
	}
}
