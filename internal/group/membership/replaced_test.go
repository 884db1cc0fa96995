package membership

import (
	"testing"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

// Applications drop the offsets of deleted partitions. So only the recreated
// topic is reported as deleted, even if other partitions are lost too.
func TestOnlyWhatIsReplacedIsGone(t *testing.T) {
	look := func(u byte) Metadata {
		return Metadata{Topics: []TopicCount{{Topic: "t", Partitions: 1, ID: [16]byte{1}}, {Topic: "u", Partitions: 1, ID: [16]byte{u}}}}
	}
	recreate := func(r *rig) { r.step(look(2)) }
	expire := func(r *rig) {
		r.now += r.m.cfg.Session
		r.step(Tick{})
	}
	for name, test := range map[string]struct {
		events     []func(*rig)
		lost, gone string
		code       wire.Code
	}{
		"recreated":               {[]func(*rig){recreate}, "u[0]", "u[0]", wire.UnknownTopicOrPartition},
		"recreated, then expired": {[]func(*rig){recreate, expire}, "t[0] u[0]", "u[0]", wire.None},
		"expired, then recreated": {[]func(*rig){expire, recreate}, "t[0] u[0]", "u[0]", wire.None},
	} {
		t.Run(name, func(t *testing.T) {
			both := protocol.Assignment{Partitions: []strategy.TopicPartitions{{Topic: "t", Partitions: []int32{0}}, {Topic: "u", Partitions: []int32{0}}}}
			data, err := both.AppendBinary(nil)
			if err != nil {
				t.Fatal(err)
			}
			r := newRig(t, Config{})
			find := r.out
			r.step(Subscribe{Topics: []string{"t", "u"}, Known: look(1).Topics})
			r.out = find
			r.reply(wire.FindCoordinatorReply{Node: 1})
			r.reply(wire.JoinReply{MemberID: "me", Generation: 1, Protocol: "c", Leader: "other"})
			r.reply(wire.SyncReply{Assignment: data})
			assign := r.out.Callback.ID // delays the Lost callback
			for _, event := range test.events {
				event(r)
			}
			r.step(CallbackDone{ID: assign})
			c := r.out.Callback
			if c == nil || c.Kind != Lost || DescribePartitions(c.Partitions) != test.lost || DescribePartitions(c.Gone) != test.gone || r.m.LossCode() != test.code {
				t.Fatalf("%q, learned from %v", DescribeOutput(&r.out), r.m.LossCode())
			}
			r.step(CallbackDone{ID: c.ID})
			if r.m.LossCode() != wire.None {
				t.Errorf("what is lost next is put down to %v", r.m.LossCode())
			}
		})
	}
}
