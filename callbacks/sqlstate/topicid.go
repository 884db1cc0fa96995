package sqlstate

import (
	"encoding/base64"

	"github.com/assignkit/assignkit/callbacks"
)

// The member column ends with the topic's id: " topic-id=" and 22 characters.
// This needs no migration. A member that does not know the suffix erases it
// with its claim, so an id never describes another topic's offset.
const (
	withID = " LIKE '% topic-id=______________________'"
	hadID  = "o.member" + withID
	hasID  = "excluded.member" + withID
	oldID  = "substr(o.member, length(o.member) - 31)"
	newID  = "substr(excluded.member, length(excluded.member) - 31)"

	// recreated is true if a claim has another topic id than the row.
	recreated = hadID + " AND " + hasID + " AND " + oldID + " <> " + newID
	// nextMember keeps the row's topic id if the claim has none.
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
