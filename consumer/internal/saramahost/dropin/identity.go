package dropin

import "github.com/assignkit/assignkit/strategy"

// An Identity is the member's id and generation, as a session reports them.
type Identity struct {
	MemberID   string
	Generation int32
}

// identity returns the session's member id and generation. In a cooperative
// group, both follow the member's current values until the session ends.
func (s *groupSession) identity() *Identity {
	member := &s.parent.member
	id, generation := member.Loop.Identity()
	if !member.Eager && !s.ended() && generation != strategy.NoGeneration {
		s.id.Store(&Identity{id, generation})
	}
	return s.id.Load()
}

func (s *groupSession) MemberID() string    { return s.identity().MemberID }
func (s *groupSession) GenerationID() int32 { return s.identity().Generation }
