package saramagroup_test

import (
	"encoding/binary"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/faultnet"
)

// inDefaultMode runs a test on Sarama's group, and on ours without options.
func inDefaultMode(t *testing.T, test func(t *testing.T, kind string)) {
	t.Parallel()
	for _, kind := range []string{"sarama", "default"} {
		t.Run(kind, func(t *testing.T) {
			virtualUnlessSarama(t, kinds[kind], func(t *testing.T) { test(t, kind) })
		})
	}
}

func TestBlockTimestampOfOldMessages(t *testing.T) {
	inDefaultMode(t, func(t *testing.T, kind string) {
		at := time.UnixMilli(1700000000000)
		response := &sarama.FetchResponse{Version: 3}
		r := newMockRig(t, kinds[kind], mockCase{
			config: func(c *sarama.Config) { c.Version = sarama.V0_10_2_0 },
			handlers: func(r *rig, handlers mockHandlers) {
				response.AddMessageWithTimestamp(r.name, 0, nil, sarama.StringEncoder("value"), 0, at, 1)
				handlers["FetchRequest"] = sarama.NewMockWrapper(response)
			},
		})
		var got time.Time
		r.consume(r.Context(), r.group("a"), &handler{consume: func(_ session, c claim) error {
			got = (<-c.Messages()).BlockTimestamp
			return nil
		}})
		r.equal("BlockTimestamp", got, at)
	})
}

// The third heartbeat starts a rebalance, whose sync fails.
func TestWhatTheCoordinatorSees(t *testing.T) {
	inDefaultMode(t, func(t *testing.T, kind string) {
		r := newRig(t, embeddedCluster(t), kinds[kind], 1)
		var seen transcript
		var stable atomic.Bool
		var mu sync.Mutex
		count := map[int16]int{}
		edit := func(x *faultnet.Exchange) {
			mu.Lock()
			count[x.Request.Key()]++
			nth, joins := count[x.Request.Key()], count[kmsg.JoinGroup.Int16()]
			mu.Unlock()
			rebalancing := seededFault{key: kmsg.Key(x.Request.Key()), code: sarama.ErrRebalanceInProgress}
			switch request := x.Request.(type) {
			case *kmsg.JoinGroupRequest:
				noteJoin(&seen, request, nth)
			case *kmsg.LeaveGroupRequest:
				seen.note("leave: %s", *request.Members[0].Reason)
			case *kmsg.HeartbeatRequest:
				if nth == 3 {
					rebalancing.inject(x)
				} else if joins >= 4 {
					stable.Store(true)
				}
			case *kmsg.SyncGroupRequest:
				if nth == 2 {
					rebalancing.inject(x)
				}
			}
		}
		r.adjust = func(c *sarama.Config) {
			c.Version = sarama.V3_2_0_0
			c.Consumer.Group.Rebalance.GroupStrategies[0] = sarama.NewBalanceStrategyCooperativeSticky()
			faultnet.Through(c).SetEdit(edit)
		}
		stop := r.loop(r.group("a"), &handler{})
		embeddedtest.Eventually(r, "a heartbeat after the rebalance", stable.Load)
		stop()
		r.equal("requests", seen.String(), "join 1 names generation -1 and -1; join 2 names generation -1 and -1; "+
			"join 3 names generation 1 and 1; because group is rebalancing; join 4 names generation 2 and 2; "+
			"leave: the consumer is being closed")
	})
}

func noteJoin(seen *transcript, request *kmsg.JoinGroupRequest, nth int) {
	var subscription kmsg.ConsumerMemberMetadata
	err := subscription.ReadFrom(request.Protocols[0].Metadata)
	inData := int32(-1)
	if err == nil && len(subscription.UserData) == 4 {
		inData = int32(binary.BigEndian.Uint32(subscription.UserData))
	}
	seen.note("join %d names generation %d and %d", nth, subscription.Generation, inData)
	if request.Reason != nil && nth < 4 {
		seen.note("because %s", *request.Reason)
	}
}
