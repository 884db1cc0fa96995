package main

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/kafka/embedded"
)

// embeddedCluster starts three in-process brokers, so that the program needs no
// Kafka. After a simulated broker kill, coordinator requests lose their
// connection and FindCoordinator fails. Once the takeOver delay has passed, a
// coordinator is available again with the groups' state.
func embeddedCluster(takeOver time.Duration) (at cluster, stop func(), err error) {
	inside, err := embedded.Start(context.Background(), embeddedOptions)
	if err != nil {
		return cluster{}, nil, err
	}
	return killable(inside, takeOver), inside.Close, nil
}

var embeddedOptions = embedded.Options{Brokers: 3, Fake: []kfake.Opt{kfake.GroupMinSessionTimeout(time.Millisecond)}}

// killable wraps an in-process cluster so that its coordinator can be killed.
func killable(inside *embedded.Cluster, takeOver time.Duration) cluster {
	fake := inside.Fake()
	kill := func(context.Context, int32) error {
		back := time.Now().Add(takeOver)
		away := func() bool { return time.Now().Before(back) }
		fake.Fault(kfake.Fault{
			Keys: []kmsg.Key{kmsg.FindCoordinator}, Err: kerr.CoordinatorNotAvailable, Count: -1,
			When: func(kmsg.Request) bool { return away() },
		})
		for _, key := range []kmsg.Key{kmsg.JoinGroup, kmsg.SyncGroup, kmsg.Heartbeat, kmsg.LeaveGroup, kmsg.OffsetCommit, kmsg.OffsetFetch} {
			fake.ControlKey(int16(key), func(kmsg.Request) (kmsg.Response, error, bool) {
				if !away() {
					fake.DropControl()
					return nil, nil, false
				}
				fake.KeepControl()
				return nil, errors.New("the coordinator is dead"), true
			})
		}
		fake.RehashCoordinators()
		return nil
	}
	return cluster{addrs: inside.Addrs(), takeOver: takeOver, kill: kill}
}
