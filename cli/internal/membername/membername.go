// Package membername finds a member by any name that a command prints for it.
package membername

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/internal/memberid"
)

// Help lists the accepted kinds of member name, for use in a flag's help text.
const Help = "a member ID (full or as shortened in tables), an instance ID or a client ID"

// A Member has the names of one member. Only ID is required.
type Member struct{ ID, Instance, Client string }

// uuid matches the suffix that brokers append to an instance ID or client ID to
// form a classic member ID. The dashes within the UUID are optional.
var uuid = regexp.MustCompile(`-` + strings.ReplaceAll(memberid.UUID, "-[", "-?[") + `$`)

// ClientOf returns the client ID that a classic member's ID begins with. It returns
// any other ID as it is.
func ClientOf(id string) string { return uuid.ReplaceAllString(id, "") }

// Find returns the IDs of the members that match name. It tries member IDs
// first, then instance IDs, then client IDs, then shortened IDs. Three dots may
// replace the ellipsis of a shortened ID. Prefixes do not match, so that
// worker-1 never selects worker-10.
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
			return m.Client == name || m.Client == "" && ClientOf(m.ID) == name
		},
		func(m Member) bool { return fits(m.ID) },
		// Match the short form that output.Names.Prefixed prints.
		func(m Member) bool { return fits(m.Instance+"-"+m.ID) || fits(m.Client+"-"+m.ID) },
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

// One is like [Find], but fails if several members match. It returns "" if no
// member matches.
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
