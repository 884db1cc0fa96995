package sqlstate

import (
	"encoding/base64"

	"github.com/assignkit/assignkit/callbacks"
)

// The member column ends with the topic's id: " topic-id=" and 22 characters.
// Reusing this column avoids a schema migration. Older releases erase the
// suffix when they claim a row, so a stored id is never stale.
const (
	withID = " LIKE '% topic-id=______________________'"
	hadID  = "o.member" + withID
	hasID  = "excluded.member" + withID
	oldID  = "substr(o.member, length(o.member) - 31)"
	newID  = "substr(excluded.member, length(excluded.member) - 31)"

	// recreated is an SQL condition. It holds if the assigned topic's id
	// differs from the id stored in the row.
	recreated = hadID + " AND " + hasID + " AND " + oldID + " <> " + newID
	// nextMember is the SQL expression for the member column's new value. It
	// keeps the stored topic id if the new owner does not know the id.
	nextMember = "CASE WHEN " + hadID + " AND NOT " + hasID +
		" THEN excluded.member || " + oldID + " ELSE excluded.member END"
)

// memberColumn returns the value of the member column for a claim.
func memberColumn(a *callbacks.Assignment, topic string) string {
	id := a.TopicIDs[topic]
	if id == [16]byte{} {
		return a.Member
	}
	return a.Member + " topic-id=" + base64.RawURLEncoding.EncodeToString(id[:])
}
