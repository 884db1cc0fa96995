package embedded

import (
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// staticJoins lets a static member restart without a rebalance, as in Kafka.
// kfake rebalances if the member's metadata has changed, and it nearly always
// has: a new process owns no partitions and has no generation.
type staticJoins struct {
	mu sync.Mutex
	// joins has each instance's requests since its last restart. kfake keeps
	// one of them as the member's state.
	joins map[instance][]*kmsg.JoinGroupRequest
}

type instance struct{ group, id string }

func keepGenerationOnRestart(fake *kfake.Cluster) {
	s := &staticJoins{joins: map[instance][]*kmsg.JoinGroupRequest{}}
	fake.ControlKey(kmsg.JoinGroup.Int16(), s.joining)
}

// joining gives a restarted member's metadata to its predecessor, just before
// kfake compares the two.
func (s *staticJoins) joining(r kmsg.Request) (kmsg.Response, error, bool) { //nolint:revive // as the fake wants it
	join, ok := r.(*kmsg.JoinGroupRequest)
	if !ok || join.InstanceID == nil {
		return nil, nil, false
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	key := instance{join.Group, *join.InstanceID}
	if join.MemberID == "" {
		for _, earlier := range s.joins[key] {
			if slices.EqualFunc(earlier.Protocols, join.Protocols, sameName) {
				earlier.Protocols = join.Protocols
			}
		}
		delete(s.joins, key)
	}
	s.joins[key] = append(s.joins[key], join)
	return nil, nil, false
}

func sameName(a, b kmsg.JoinGroupRequestProtocol) bool { return a.Name == b.Name }
