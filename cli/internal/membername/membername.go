// Package membername finds a member by any name that a command prints for it.
package membername

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/assignkit/assignkit/cli/internal/output"
)

// Help lists the names, for a flag's usage.
const Help = "a member ID (full or as shortened in tables), an instance ID or a client ID"

// A Member has the names of one member. Only ID is required.
type Member struct{ ID, Instance, Client string }

// Brokers append this to a classic member's instance id or client id.
var uuid = regexp.MustCompile(`-[0-9a-f]{8}(-?[0-9a-f]{4}){3}-?[0-9a-f]{12}$`)

// Find returns the ids of the members with that name. Member ids win over
// instance ids, and those over client ids. Three dots may replace the ellipsis
// of a shortened id. A prefix is no name: worker-1 must never mean worker-10.
func Find(name string, members []Member) (ids []string) {
	head, tail, shortened := strings.Cut(strings.Replace(name, "...", "…", 1), "…")
	fits := func(id string) bool {
		rest, ok := strings.CutPrefix(output.Clean(id), head)
		return shortened && head != "" && ok && strings.HasSuffix(rest, tail)
	}
	for _, matches := range []func(Member) bool{
		func(m Member) bool { return m.ID == name },
		func(m Member) bool { return m.Instance == name },
		func(m Member) bool {
			return m.Client == name || m.Client == "" && uuid.ReplaceAllString(m.ID, "") == name
		},
		func(m Member) bool { return fits(m.ID) },
		func(m Member) bool { return fits(m.Instance+"-"+m.ID) || fits(m.Client+"-"+m.ID) }, // see Names.Prefixed
	} {
		for _, m := range members {
			if name != "" && matches(m) {
				ids = append(ids, m.ID)
			}
		}
		if ids != nil {
			break
		}
	}
	return ids
}

// One is [Find] for a name that must be unique. It returns "" if nobody has it.
func One(name string, members []Member) (string, error) {
	switch ids := Find(name, members); len(ids) {
	case 0:
		return "", nil
	case 1:
		return ids[0], nil
	default:
		return "", fmt.Errorf("%q names %d members, such as %q and %q; give a member id",
			name, len(ids), ids[0], ids[1])
	}
}
