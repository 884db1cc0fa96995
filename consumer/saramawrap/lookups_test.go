package saramawrap_test

import (
	"sync/atomic"
	"testing"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/testkit/faultnet"
	"github.com/assignkit/assignkit/strategies/rules"
)

// pinned returns a static member whose policy gives all partitions to it by its
// instance ID.
func (r *rig) pinned() setup {
	policy, err := rules.Parse("pins.yaml", []byte("name: pins\neligible: member.instance == \"a\""))
	r.must(err)
	return static(with(policy), "a")
}

func TestLeaderRetriesTheLookupOfInstanceIDs(t *testing.T) {
	faults := map[string]func(*faultnet.Exchange){
		"a broken connection": func(x *faultnet.Exchange) { x.Close() },
		"a loading group":     func(x *faultnet.Exchange) { x.Refuse(kerr.CoordinatorLoadInProgress.Code) },
		"a new group": func(x *faultnet.Exchange) {
			if response, ok := x.Forward().(*kmsg.DescribeGroupsResponse); ok {
				response.Groups[0].State = "Dead"
				response.Groups[0].Members = nil
			}
		},
	}
	for name, fault := range faults {
		t.Run(name, func(t *testing.T) {
			inBothWays(t, 2, func(r *rig) {
				var requests atomic.Int32
				a := r.start("a", through(r.pinned(), func(x *faultnet.Exchange) {
					if x.Request.Key() == kmsg.DescribeGroups.Int16() && requests.Add(1) <= 3 {
						fault(x)
					}
				}))

				if _, generation := r.settle(a); generation != 1 {
					r.Errorf("the partitions are read in generation %d, want 1", generation)
				}
				a.expectNoErrors()
			})
		})
	}
}

// The lookup fails for as long as the leader may wait in its first join.
func TestLeaderJoinsAgainRatherThanAssignWithoutInstanceIDs(t *testing.T) {
	r := newRig(t, 2, 0)
	var joins atomic.Int32
	s := adjusted(r.pinned(), func(c *sarama.Config) { c.Consumer.Group.Session.Timeout = shortSession })

	a := r.start("a", through(s, func(x *faultnet.Exchange) {
		switch key := kmsg.Key(x.Request.Key()); {
		case key == kmsg.JoinGroup:
			joins.Add(1)
		case key == kmsg.DescribeGroups && joins.Load() == 1:
			x.Refuse(kerr.CoordinatorLoadInProgress.Code)
		}
	}))

	r.settle(a)
	a.expectSteps("assign setup")
}

func TestAttachmentCreatesNoTopic(t *testing.T) {
	r := newRig(t, 2, 0)
	var asked, creating atomic.Int32
	s := through(with(cooperativeSticky), func(x *faultnet.Exchange) {
		if request, ok := x.Request.(*kmsg.MetadataRequest); ok {
			asked.Add(1)
			if request.AllowAutoTopicCreation {
				creating.Add(1)
			}
		}
	})
	l := r.newLibrary(s, true)
	l.config.Net.Proxy.Enable = false // only the attachment's requests are seen

	r.settle(l.start("a", setup{}))

	if asked.Load() == 0 || creating.Load() > 0 {
		t.Errorf("%d of %d Metadata requests may create a topic, want none of some", creating.Load(), asked.Load())
	}
}
