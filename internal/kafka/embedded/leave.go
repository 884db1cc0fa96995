package embedded

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// leaves delays a LeaveGroup request while the member's SyncGroup is pending.
// Without the delay, kfake mistakes the pending SyncGroup for a JoinGroup and
// miscounts the joins of the next rebalance. The group then stalls until the
// rebalance timeout. Real coordinators do not have this problem.
type leaves struct {
	fake  *kfake.Cluster
	ended atomic.Bool // set before kfake is closed and stops responding

	mu    sync.Mutex
	syncs map[memberOf]int32 // generation of each member's last SyncGroup
}

type memberOf struct{ group, member string }

// A LeaveGroup request is delayed for at most holdMost, and rechecked every
// holdPause.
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

// syncing records a SyncGroup request.
func (l *leaves) syncing(r kmsg.Request) (kmsg.Response, error, bool) { //nolint:revive // as the fake wants it
	if r, ok := r.(*kmsg.SyncGroupRequest); ok {
		l.mu.Lock()
		l.syncs[memberOf{r.Group, r.MemberID}] = r.Generation
		l.mu.Unlock()
	}
	return nil, nil, false
}

// leaving delays a LeaveGroup request until none of its members has a pending
// SyncGroup.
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

// wait reports whether any of the members has a pending SyncGroup in the
// current generation.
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
