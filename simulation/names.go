package simulation

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"github.com/assignkit/assignkit/internal/words"
	"github.com/assignkit/assignkit/strategy"
)

// NewMembers returns n new members that subscribe to all topics. It is used
// when a scenario's "members" or "join" field holds a count.
//
// The new ids continue the numbering of existing ones: billing-1 and billing-2
// are followed by billing-3. If there are several numbered series, the longest
// is continued. If there is none, the ids are member-1, member-2 and so on.
func NewMembers(existing []strategy.Member, n int) []strategy.Member {
	taken := make(map[string]bool, len(existing))
	for i := range existing {
		taken[existing[i].ID] = true
	}

	prefix, next, width := series(existing)
	members := make([]strategy.Member, 0, max(0, n))
	for ; len(members) < n; next++ {
		id := fmt.Sprintf("%s%0*d", prefix, width, next)
		if !taken[id] {
			members = append(members, strategy.Member{ID: id, Generation: strategy.NoGeneration})
		}
	}
	return members
}

// series returns the prefix, next number and padded width of the longest series
// of numbered ids.
func series(members []strategy.Member) (prefix string, next, width int) {
	type run struct{ count, last, width int }
	runs := map[string]run{}
	best := ""
	for i := range members {
		// A restarted member, such as billing-1~2, still belongs to its series.
		id, _ := incarnation(members[i].ID)
		head, number, width, ok := numbered(id)
		if !ok {
			continue
		}

		current := runs[head]
		current.count++
		current.last = max(current.last, number)
		current.width = max(current.width, width)
		runs[head] = current

		// Among series of equal length, the prefix that sorts first wins.
		if best == "" || cmp.Or(cmp.Compare(current.count, runs[best].count), cmp.Compare(best, head)) > 0 {
			best = head
		}
	}

	if best == "" {
		return "member-", 1, 0
	}
	return best, runs[best].last + 1, runs[best].width
}

// numbered splits "billing-07" into "billing-", 7 and the padded width 2.
func numbered(id string) (prefix string, number, width int, ok bool) {
	start := len(strings.TrimRight(id, "0123456789"))

	// The number must follow a name and a dash. Nine digits fit any int.
	digits := id[start:]
	if digits == "" || len(digits) > 9 || start < 2 || id[start-1] != '-' {
		return "", 0, 0, false
	}
	number, _ = strconv.Atoi(digits) // at most nine digits always parse

	if digits[0] == '0' {
		width = len(digits)
	}
	return id[:start], number, width, true
}

// incarnation splits a restarted member's id, such as billing-1~2, into
// billing-1 and 2. For an id without that suffix, it returns the id and 1.
func incarnation(id string) (base string, number int) {
	base, digits, _ := strings.CutLast(id, "~")
	number, err := strconv.Atoi(digits)
	if base == "" || len(digits) > 9 || err != nil || number < 2 {
		return id, 1
	}
	return base, number
}

// enumerate joins the first few names and counts the rest.
func enumerate(names []string) string {
	const shown = 3
	if len(names) <= shown+1 {
		return strings.Join(names, ", ")
	}
	return words.List(names, shown)
}
