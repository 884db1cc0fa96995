package source

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/assignkit/assignkit/cli/internal/membername"
	"github.com/assignkit/assignkit/internal/words"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// CutNumber splits a name such as web-3 into its series and its number.
func CutNumber(name string) (series string, number int, ok bool) {
	dash := strings.LastIndexByte(name, '-')
	n, err := strconv.ParseUint(name[dash+1:], 10, 31)
	if dash < 0 || err != nil {
		return name, 0, false
	}
	return name[:dash], int(n), true
}

// numberInstances names the members of a count with instance=NAME. They become the
// static members NAME-1, NAME-2 and so on, or continue that series if it exists.
func numberInstances(e simulation.Join, existing []membername.Member) simulation.Join {
	if e.Like == nil || e.Like.InstanceID == "" {
		return e
	}

	wanted := strings.TrimSuffix(e.Like.InstanceID, "-")
	last := 0
	for _, m := range existing {
		for _, name := range []string{m.ID, m.Instance} {
			if series, number, ok := CutNumber(name); ok && series == wanted {
				last = max(last, number)
			}
		}
	}

	members := make([]strategy.Member, e.Count)
	for i := range members {
		name := wanted + "-" + strconv.Itoa(last+1+i)
		members[i] = withID(*e.Like, name)
		members[i].InstanceID = name
	}
	return simulation.Join{Members: members, Hosts: e.Hosts}
}

// applyStatic gives instance IDs to the dynamic members of a real group, for
// --static. It returns what it has assumed, or "".
func (o *Options) applyStatic(s *Case) string {
	if s.Origin == nil {
		return ""
	}

	dynamic := 0
	for i := range s.Scenario.Group.Members {
		member := &s.Scenario.Group.Members[i]
		if member.InstanceID != "" {
			continue
		}
		dynamic++

		// With its ID for an instance ID, the member keeps its place in the order.
		if o.Static {
			member.InstanceID = member.ID
		}
	}

	switch {
	case dynamic == 0:
		return ""
	case o.Static:
		return fmt.Sprintf("--static gives instance IDs to %s", words.Count(dynamic, "member"))
	case s.Origin.instancesUnknown:
		return "members are dynamic unless their IDs show otherwise (see --static)"
	}
	return ""
}
