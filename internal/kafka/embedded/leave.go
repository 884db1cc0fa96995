package embedded

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// leaves holds back members that leave while they wait for their assignment. The fake takes such a member for one whose join waits, so that it
// then misses a join in the round that follows, and the group stands still until the rebalance timeout. Real coordinators answer who waits for
// an assignment when a round begins, and count who waits in a round anew each time.
type leaves struct {
	fake  *kfake.Cluster
	ended atomic.Bool // set before the fake is closed, which then answers nothing

	mu    sync.Mutex
	syncs map[memberOf]int32 // the generations whose assignments were asked for last
}

type memberOf struct{ group, member string }

// Leaving waits no longer than holdMost for others' assignments, and looks again after holdPause.
const (
	holdMost  = time.Second
	holdPause = 2 * time.Millisecond
)

func holdLeaves(fake *kfake.Cluster) *leaves {
	l := &leaves{fake: fake, syncs: map[memberOf]int32{}}
	fake.ControlKey(kmsg.SyncGroup.Int16(), l.syncing)
	fake.ControlKey(kmsg.LeaveGroup.Int16(), l.leaving)
	return l
}

// syncing notes who asks for an assignment.
func (l *leaves) syncing(r kmsg.Request) (kmsg.Response, error, bool) { //nolint:revive // as the fake wants it
	if r, ok := r.(*kmsg.SyncGroupRequest); ok {
		l.mu.Lock()
		l.syncs[memberOf{r.Group, r.MemberID}] = r.Generation
		l.mu.Unlock()
	}
	return nil, nil, false
}

// leaving has a request of members to leave wait until none of them is waiting for its assignment.
func (l *leaves) leaving(r kmsg.Request) (kmsg.Response, error, bool) { //nolint:revive // as the fake wants it
	req, ok := r.(*kmsg.LeaveGroupRequest)
	if !ok {
		return nil, nil, false
	}
	members := []string{req.MemberID}
	for i := range req.Members {
		members = append(members, req.Members[i].MemberID)
	}
	for end := time.Now().Add(holdMost); l.wait(req.Group, members) && time.Now().Before(end); {
		l.fake.SleepControl(func() { time.Sleep(holdPause) })
		if l.ended.Load() {
			break
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, m := range members {
		delete(l.syncs, memberOf{req.Group, m})
	}
	return nil, nil, false
}

// wait says whether one of the members has asked for an assignment of the present generation that is not there yet.
func (l *leaves) wait(group string, members []string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, m := range members {
		generation, ok := l.syncs[memberOf{group, m}]
		if !ok {
			continue
		}
		if g := l.fake.GroupInfo(group); g != nil && g.State == "CompletingRebalance" && g.Epoch == generation {
			return true
		}
	}
	return false
}
