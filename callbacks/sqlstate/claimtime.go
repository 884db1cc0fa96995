package sqlstate

import "regexp"

// A claimTime is the time of a claim, by the database's clock.
//
// In PostgreSQL, claimed_at is in the time zone of the session that wrote it. It
// must stay so, because older members compare it with their own. So the member
// column has the time in UTC too, before the ids of the source. Older members
// erase it when they claim a row, so it is never stale.
type claimTime struct {
	local string // claimed_at; "" if the row is missing
	utc   string // "" in SQLite, whose claimed_at is in UTC, and from older members
}

var utcField = regexp.MustCompile(` claimed=(\d{4}-\S+Z)`)

// parseUTC returns the time in a member column, or "".
func parseUTC(memberColumn string) string {
	if match := utcField.FindStringSubmatch(memberColumn); match != nil {
		return match[1]
	}
	return ""
}

// appendTo returns the beginning of the member column.
func (t claimTime) appendTo(member string) string {
	if t.utc == "" {
		return member
	}
	return member + " claimed=" + t.utc
}

// after reports whether t is later than other. Without both times in UTC, it
// assumes that the two sessions had the same time zone.
func (t claimTime) after(other claimTime) bool {
	if t.utc != "" && other.utc != "" {
		return t.utc > other.utc
	}
	return t.local > other.local
}
