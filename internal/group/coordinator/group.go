package coordinator

import (
	"bytes"
	"cmp"
	"slices"
	"time"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

// A group is one consumer group. Its members are in join order.
type group struct {
	name       string
	state      State
	generation int32  // incremented by each completed join phase
	protocol   string // the assignor chosen for the current generation
	leader     string // the leader's member id
	members    []*member
	pending    []pendingMember // issued ids that have not joined yet; a rebalance waits for them
	deadline   Time            // end of the join phase, and afterwards of the sync phase
	initial    bool            // the group was empty, so the join phase lasts until the deadline
	grew       bool            // a member joined during the initial delay, so the delay will be extended
	latest     Time            // the initial delay is never extended beyond this time
	offsets    map[strategy.TopicPartition]wire.Offset
}

// A member is the coordinator's view of one consumer.
type member struct {
	id, instance, client string
	session, rebalance   time.Duration
	offers               []wire.Offer
	assignment           []byte
	expires              Time   // end of the session; ignored while a join or sync is pending
	joining              uint64 // request ID of the pending join, or 0
	syncing              uint64 // request ID of the pending sync, or 0
	synced               bool   // the member has sent SyncGroup in this generation
}

// A pendingMember got MEMBER_ID_REQUIRED and has not rejoined with its id yet.
type pendingMember struct {
	id      string
	expires Time
}

func (m *member) metadata(protocol string) []byte {
	for i := range m.offers {
		if m.offers[i].Name == protocol {
			return m.offers[i].Metadata
		}
	}
	return nil
}

// sameOffers reports whether offers has the same assignor names and metadata as
// the member's last JoinGroup.
func (m *member) sameOffers(offers []wire.Offer) bool {
	return slices.EqualFunc(m.offers, offers, func(a, b wire.Offer) bool {
		return a.Name == b.Name && bytes.Equal(a.Metadata, b.Metadata)
	})
}

func (g *group) member(id string) *member {
	for _, x := range g.members {
		if x.id == id {
			return x
		}
	}
	return nil
}

func (g *group) static(instance string) *member {
	for _, x := range g.members {
		if instance != "" && x.instance == instance {
			return x
		}
	}
	return nil
}

// find returns the sender of a request, or the error code for the response.
func (g *group) find(id, instance string) (*member, wire.Code) {
	if instance != "" {
		x := g.static(instance)
		switch {
		case x == nil:
			return nil, wire.UnknownMemberID
		case x.id != id:
			return nil, wire.FencedInstanceID
		}
		return x, wire.None
	}

	if x := g.member(id); x != nil {
		return x, wire.None
	}
	return nil, wire.UnknownMemberID
}

func (g *group) dropPending(id string) bool {
	n := len(g.pending)
	g.pending = slices.DeleteFunc(g.pending, func(p pendingMember) bool { return p.id == id })
	return len(g.pending) < n
}

// rebalanceTimeout returns the longest rebalance timeout of any member.
func (g *group) rebalanceTimeout() time.Duration {
	most := time.Duration(0)
	for _, x := range g.members {
		most = max(most, x.rebalance)
	}
	return most
}

// candidates returns the assignors that all members offer.
func (g *group) candidates() (names []string) {
	for i, x := range g.members {
		if i == 0 {
			for _, o := range x.offers {
				names = append(names, o.Name)
			}
			continue
		}
		names = slices.DeleteFunc(names, func(name string) bool {
			return !slices.ContainsFunc(x.offers, func(o wire.Offer) bool { return o.Name == name })
		})
	}
	return names
}

// supports reports whether a joining member offers an assignor that all current
// members support. A rejoining member's previous assignors are part of this
// check, even if it is the only member.
func (g *group) supports(offers []wire.Offer) bool {
	if len(g.members) == 0 {
		return len(offers) > 0
	}
	names := g.candidates()
	return slices.ContainsFunc(offers, func(o wire.Offer) bool { return slices.Contains(names, o.Name) })
}

// vote chooses the assignor. Each member votes for its preferred candidate. As
// in Kafka, the iteration order of Java's HashMap breaks ties.
func (g *group) vote() string {
	names := g.candidates()
	votes := map[string]int{}
	for _, x := range g.members {
		for _, o := range x.offers {
			if slices.Contains(names, o.Name) {
				votes[o.Name]++
				break
			}
		}
	}

	if len(names) == 0 {
		return ""
	}
	return slices.MinFunc(names, func(a, b string) int {
		return cmp.Or(cmp.Compare(votes[b], votes[a]), cmp.Compare(bucket(a), bucket(b)), cmp.Compare(a, b))
	})
}

// bucket returns an ASCII string's bucket in a Java HashMap of up to 12
// entries.
func bucket(s string) uint32 {
	hash := uint32(0)
	for i := range len(s) {
		hash = 31*hash + uint32(s[i])
	}
	return (hash ^ hash>>16) & 15
}

// list returns the members for the leader's JoinGroup response.
func (g *group) list() []protocol.JoinMember {
	out := make([]protocol.JoinMember, len(g.members))
	for i, x := range g.members {
		out[i] = protocol.JoinMember{ID: x.id, InstanceID: x.instance, Metadata: x.metadata(g.protocol)}
	}
	return out
}
