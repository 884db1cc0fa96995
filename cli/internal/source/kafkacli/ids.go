package kafkacli

import (
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/assignkit/assignkit/internal/lazy"
	"github.com/assignkit/assignkit/internal/memberid"
)

var (
	endsInUUID = lazy.Regexp(memberid.UUID + `$`)
	// classicID matches the id that Kafka and Redpanda give a classic member.
	// The submatch is its whole instance id, or else its whole client id.
	classicID = lazy.Regexp(`^(.+)-` + memberid.UUID + `$`)
	// base64UUID matches the id that a KIP-848 member gives itself. Java uses
	// the URL-safe alphabet, franz-go adds padding, and librdkafka uses the
	// standard alphabet.
	base64UUID = lazy.Regexp(`^(?:[\w-]{22}(?:==)?|[A-Za-z\d+/]{22})$`)

	// hiddenClient matches a client id that is missing, masked or elided.
	hiddenClient = lazy.Regexp(`^[xX\W]*$|^[<\[{(*]|(?i:redacted)|` + ellipsis)
	// pastedSuffix matches what may follow a table's last cell: nothing, a full
	// stop, markup or a prompt.
	pastedSuffix = lazy.Regexp(`^\.?(?:$|[^\pL\w.-])`)
)

// hasClassicID is false for the bare base64 UUIDs of KIP-848 members. A classic
// id begins with the client id or the instance id.
func hasClassicID(m Member) bool {
	return !base64UUID().MatchString(m.ID) || strings.HasPrefix(m.ID, m.ClientID) || m.ID == strings.ToLower(m.ID)
}

// inferInstances finds static members by their member ids, unless the input
// shows which members are static.
func (m *merger) inferInstances() {
	if len(m.Members) == 0 || m.showsInstances() {
		return
	}
	m.InstancesUnknown = true

	prefixes := make([]string, len(m.Members))
	uses := map[string]int{}
	for i, member := range m.Members {
		if match := classicID().FindStringSubmatch(member.ID); match != nil {
			prefixes[i] = match[1]
			uses[match[1]]++
		}
	}
	shown := map[string]int{}
	for _, r := range m.rows[ownerRows] {
		shown[r.cells[clientField]]++
	}

	var static []int
	for i, prefix := range prefixes {
		client := m.Members[i].ClientID
		if prefix == "" || mayBeClientID(prefix, client, m.mayBeCut(client, shown[client])) {
			continue
		}
		// Instance ids are unique, so these ids were edited or follow other
		// rules.
		if uses[prefix] > 1 {
			return
		}
		static = append(static, i)
	}

	for _, i := range static {
		m.Members[i].InstanceID = prefixes[i]
	}
	m.StaticByID = len(static) > 0
}

// showsInstances reports whether the input would show any member's instance id.
// Kafka's table of members has that column only if a member is static.
func (m *merger) showsInstances() bool {
	static := func(member Member) bool { return member.InstanceID != "" }
	return m.layout.instances || m.rows[assignmentRows] != nil || m.rows[countRows] != nil ||
		slices.ContainsFunc(m.Members, static)
}

// mayBeCut reports whether a client id that so many rows show may have lost its
// end. A narrow window that leaves the heading whole leaves as much of each
// cell, and a selection that ends early cuts only one row.
func (m *merger) mayBeCut(client string, rows int) bool {
	return m.layout.clientLast && (rows < 2 || utf8.RuneCountInString(client) >= len("CLIENT-ID"))
}

// mayBeClientID reports whether the prefix of a member id may be the client id
// that a table shows.
func mayBeClientID(prefix, client string, mayBeCut bool) bool {
	if hiddenClient().MatchString(client) {
		return true
	}
	if rest, ok := strings.CutPrefix(client, prefix); ok {
		return pastedSuffix().MatchString(rest)
	}

	// A pager or an editor marks the place where it cut a line.
	return mayBeCut && strings.HasPrefix(prefix, strings.TrimRight(client, ">$"))
}
