package saramawrap_test

import (
	"testing"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/strategy"
)

// Sarama puts its RackID into the subscription only from Version 3.5.
var rackCases = map[string]struct {
	version  sarama.KafkaVersion
	rack     string // in the options
	attached bool
	want     string
}{
	"3.4":                 {version: sarama.V3_4_0_0, want: "of-config"},
	"3.4, Rack":           {version: sarama.V3_4_0_0, rack: "of-options", want: "of-options"},
	"3.5":                 {version: sarama.V3_5_0_0, want: "of-config"},
	"3.5, Rack":           {version: sarama.V3_5_0_0, rack: "of-options", want: "of-options"},
	"3.5, Rack, attached": {version: sarama.V3_5_0_0, rack: "of-options", attached: true, want: "of-options"},
}

// inRack gives a member a RackID, a Version, and a rack in its options.
func inRack(s setup, version sarama.KafkaVersion, rack string) setup {
	adjust := s.adjust
	s.Rack = rack
	s.adjust = func(c *sarama.Config) {
		c.Version = version
		c.RackID = "of-config"
		if adjust != nil {
			adjust(c)
		}
	}
	return s
}

func TestRackOverridesRackID(t *testing.T) {
	t.Parallel()
	for name, test := range rackCases {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, 1, 0)
			r.attached = test.attached
			w := witness{members: make(chan strategy.Member, 1), received: make(chan strategy.Received, 1)}

			r.settle(r.start("a", inRack(with(w), test.version, test.rack)))

			if got := (<-w.members).Rack; got != test.want {
				t.Errorf("Assign() got the rack %q, want %q", got, test.want)
			}
		})
	}
}

func TestStaticFollowerWithARackRestartsWithoutARebalance(t *testing.T) {
	t.Parallel()
	for name, test := range rackCases {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, 2, 0)
			r.attached = test.attached
			p := r.newPolicy(goldFirst)
			member := func(id, tier string) *app {
				return r.start(id, inRack(static(p.member(tier), id), test.version, test.rack))
			}
			a := member("a", "gold")
			a.waitFor("setup")
			b := member("b", "silver")
			_, generation := r.settle(a, b)

			b.stop()
			b = member("b", "silver")

			if _, got := r.settle(a, b); got != generation {
				t.Errorf("the generation after a follower's restart = %d, want %d", got, generation)
			}
		})
	}
}
