package consumertest

import (
	"errors"
	"maps"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/wait"
)

// KillCoordinator simulates a coordinator outage. It closes the coordinator's
// connections and fails FindCoordinator requests until every member has
// noticed. It then restores the coordinator, on another broker if there are
// several, and waits for every member to find it. Members keep their
// partitions, and commits made during the outage complete afterwards.
func (c *Cluster) KillCoordinator(t testing.TB) {
	t.Helper()
	const what = "coordinator outage"
	before := c.settle(t, what, someone)
	fake := c.inside.Fake()
	node := fake.CoordinatorFor(before.Group)

	o := c.cut(before.Group)
	defer o.end()
	c.await(t, what, func() string { return notAmong(before, o.noticed(), "has not noticed the outage") })
	for range 64 {
		if c.cfg.Brokers <= 1 || fake.CoordinatorFor(before.Group) != node {
			break
		}
		fake.RehashCoordinators()
	}
	back := newRoll()
	watch := fake.Fault(kfake.Fault{
		Keys: groupRequests, Group: before.Group, Observe: true, Count: -1,
		When: func(r kmsg.Request) bool {
			_, member := whose(r)
			back.add(member)
			return true
		},
	})
	defer watch.Remove()
	o.end()
	c.await(t, what, func() string { return notAmong(before, back.all(), "has not found the coordinator again") })
	c.settle(t, what, someone)
}

// notAmong returns a message about the first member of g whose id is not in the
// members map. It returns "" if the map has all ids.
func notAmong(g *kfake.GroupInfo, members map[string]bool, what string) (missing string) {
	for _, m := range g.Members {
		if !members[m.MemberID] {
			return m.MemberID + " " + what
		}
	}
	return ""
}

// groupRequests lists the requests that members send to the coordinator.
var groupRequests = []kmsg.Key{
	kmsg.JoinGroup, kmsg.SyncGroup, kmsg.Heartbeat, kmsg.LeaveGroup, kmsg.OffsetCommit, kmsg.OffsetFetch,
	kmsg.ConsumerGroupHeartbeat,
}

// An outage makes a coordinator unavailable.
type outage struct {
	cut  *roll
	over chan struct{}
	end  func() // ends the outage; further calls do nothing
}

var errAway = errors.New("coordinator outage")

// cut begins an outage of a group's coordinator.
func (c *Cluster) cut(group string) *outage {
	fake := c.inside.Fake()
	o := &outage{cut: newRoll(), over: make(chan struct{})}
	unknown := fake.Fault(kfake.Fault{
		Keys: []kmsg.Key{kmsg.FindCoordinator}, Group: group, Err: kerr.CoordinatorNotAvailable, Count: -1,
	})
	o.end = sync.OnceFunc(func() {
		close(o.over)
		unknown.Remove()
	})
	for _, key := range groupRequests {
		fake.ControlKey(int16(key), func(r kmsg.Request) (kmsg.Response, error, bool) {
			if wait.Closed(o.over) {
				fake.DropControl()
				return nil, nil, false
			}
			of, member := whose(r)
			if of != group {
				return nil, nil, false
			}
			o.cut.add(member)
			fake.KeepControl()
			return nil, errAway, true
		})
	}
	return o
}

func (o *outage) noticed() map[string]bool { return o.cut.all() }

// whose returns a request's group id. For membership requests, it also returns
// the member id. Commits use separate connections, so a failed commit does not
// show that the member has noticed the outage.
func whose(r kmsg.Request) (group, member string) {
	switch r := r.(type) {
	case *kmsg.JoinGroupRequest:
		return r.Group, r.MemberID
	case *kmsg.SyncGroupRequest:
		return r.Group, r.MemberID
	case *kmsg.HeartbeatRequest:
		return r.Group, r.MemberID
	case *kmsg.ConsumerGroupHeartbeatRequest:
		return r.Group, r.MemberID
	case *kmsg.LeaveGroupRequest:
		return r.Group, ""
	case *kmsg.OffsetCommitRequest:
		return r.Group, ""
	case *kmsg.OffsetFetchRequest:
		if len(r.Groups) == 1 {
			return r.Groups[0].Group, ""
		}
		return r.Group, ""
	}
	return "", ""
}

// A roll is a set of names. It is safe for concurrent use.
type roll struct {
	mu  sync.Mutex
	set map[string]bool
}

func newRoll() *roll { return &roll{set: map[string]bool{}} }

func (r *roll) add(name string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.set[name] = true
}

func (r *roll) all() map[string]bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return maps.Clone(r.set)
}
