package slowhooks

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// hookTime is within a join's wait for user data, but both hooks together are not.
const hookTime = 1200 * time.Millisecond

// A demanding assignor leaves the share of a member without user data unread.
type demanding struct{}

func (demanding) Name() string                   { return "demanding" }
func (demanding) OnAssignment(strategy.Received) { time.Sleep(hookTime) }

func (demanding) UserData([]string) ([]byte, error) {
	time.Sleep(hookTime)
	return []byte("data"), nil
}

func (demanding) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	result, err := sticky.Assignor{}.Assign(ctx, g)
	if err != nil {
		return result, err
	}

	for _, m := range g.Members {
		if m.UserData != nil {
			continue
		}
		for p := range callbacks.Each(result.Members[m.ID]) {
			result.Unassigned = append(result.Unassigned,
				strategy.Unassigned{Topic: p.Topic, Partition: p.Partition, Reason: strategy.ReasonIneligible})
		}
		result.Members[m.ID] = nil
	}
	return result, nil
}

func TestReplacedPodLeavesNothingUnread(t *testing.T) {
	// The new pod starts up to 4.8 s before or after the old one stops.
	for step := range 49 {
		lead := time.Duration(step-24) * 200 * time.Millisecond
		t.Run(fmt.Sprint(lead), func(t *testing.T) {
			tune.Sample(t)
			t.Parallel()
			embeddedtest.Virtual(t, func(t *testing.T) { replacePod(t, lead) })
		})
	}
}

func replacePod(t *testing.T, lead time.Duration) {
	cluster := embeddedtest.Start(t, embedded.Options{}, embedded.Topic{Name: topic, Partitions: partitions})
	start := func(name string) (*consumer.Consumer, func()) {
		return runConsumer(t, pod{cluster.Addrs(), name, strategy.Cooperative(demanding{})})
	}

	first, _ := start("first")
	second, _ := start("second")
	_, stopOld := start("old")
	time.Sleep(30 * time.Second)

	time.AfterFunc(max(lead, 0), stopOld)
	time.Sleep(max(-lead, 0))
	replacement, _ := start("new")
	time.Sleep(time.Minute)

	var owned []int
	for _, member := range []*consumer.Consumer{first, second, replacement} {
		owned = append(owned, len(member.Stats().Partitions))
	}
	t.Logf("generation %d, Ready = %v", first.Stats().Generation, first.Ready())
	if want := []int{2, 2, 2}; !slices.Equal(owned, want) {
		t.Errorf("the members read %v partitions, want %v", owned, want)
	}
}
