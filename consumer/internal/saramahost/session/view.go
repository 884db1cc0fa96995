package session

import (
	"context"
	"slices"
	"sync/atomic"

	"github.com/assignkit/assignkit/strategy"
)

// An Identity is the member's id and generation, as a session reports them.
type Identity struct {
	MemberID   string
	Generation int32
}

// A View implements the methods of sarama.ConsumerGroupSession that only read.
// It is safe for concurrent use.
type View struct {
	member *Member
	ctx    context.Context
	cancel context.CancelCauseFunc
	id     atomic.Pointer[Identity]
	claims atomic.Pointer[[]strategy.TopicPartition]
}

// NewView returns the view of a session without claims, which ends with ctx.
func NewView(ctx context.Context, m *Member, id Identity) *View {
	v := &View{member: m}
	v.ctx, v.cancel = context.WithCancelCause(ctx)
	v.id.Store(&id)
	v.identity()
	v.SetClaims(nil)
	return v
}

// identity returns the session's member id and generation. In a cooperative
// group, both follow the member's current values until the session ends.
func (v *View) identity() *Identity {
	id, generation := v.member.Loop.Identity()
	if !v.member.Eager && !v.Ended() && generation != strategy.NoGeneration {
		v.id.Store(&Identity{id, generation})
	}
	return v.id.Load()
}

// End cancels the session's context. Its identity no longer changes.
func (v *View) End(cause error) {
	v.identity()
	v.cancel(cause)
}

// Ended reports whether the session's context has ended.
func (v *View) Ended() bool { return v.ctx.Err() != nil }

// SetClaims sets the result of Claims. It keeps and sorts the list.
func (v *View) SetClaims(list []strategy.TopicPartition) {
	slices.SortFunc(list, strategy.TopicPartition.Compare)
	v.claims.Store(&list)
}

// Claims returns the claimed partitions of each topic.
func (v *View) Claims() map[string][]int32 {
	claims := map[string][]int32{}
	for _, p := range *v.claims.Load() {
		claims[p.Topic] = append(claims[p.Topic], p.Partition)
	}
	return claims
}

// MemberID returns the member's id.
func (v *View) MemberID() string { return v.identity().MemberID }

// GenerationID returns the member's generation.
func (v *View) GenerationID() int32 { return v.identity().Generation }

// Context returns the session's context.
func (v *View) Context() context.Context { return v.ctx }
