package demo

import (
	"fmt"
	"math/rand/v2"
	"slices"
)

// Kinds of change.
const (
	join  = "join"
	leave = "leave"
	kill  = "kill"
)

// A change is a join, leave or kill of one member, applied to every group.
type change struct {
	kind, member string
}

func (c change) String() string { return c.kind + " " + c.member }

// A script generates random changes. The same seed gives the same changes,
// unless the user adds or removes members.
type script struct {
	random      *rand.Rand
	least, most int // bounds on the group size
}

func newScript(seed uint64, members int) *script {
	return &script{random: rand.New(rand.NewPCG(seed, 0)), least: max(1, members-1), most: min(maxMembers, members+2)}
}

// next returns the next change for the given members.
func (s *script) next(members []string) change {
	switch n := len(members); {
	case n <= s.least:
		return change{join, free(members)}
	case n >= s.most || s.random.IntN(2) == 0:
		kind := leave
		if s.random.IntN(3) == 0 {
			kind = kill
		}
		return change{kind, s.pick(members)}
	}
	return change{join, free(members)}
}

// pick returns one of the members.
func (s *script) pick(members []string) string { return members[s.random.IntN(len(members))] }

// free returns the first unused name of the form member-N.
func free(members []string) string {
	for i := 1; ; i++ {
		if name := fmt.Sprintf("member-%d", i); !slices.Contains(members, name) {
			return name
		}
	}
}
