package brokerlog

import (
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/assignkit/assignkit/internal/history"
)

// what a line says.
type what uint8

const (
	preparing what = iota // a rebalance, from a generation on
	held                  // a generation came about
	bumped                // an epoch came about, whose target is computed next
	computed              // the target of an epoch
	joined                // a member
	gone                  // a member
	says                  // something else about a member
)

// An event is a line.
type event struct {
	what       what
	at         time.Time
	generation int32
	count      int    // of members, -1 if it does not say
	member     string // whom it is about
	reason     string
	exit       history.Exit
	name       string // the assignor, or the leader's id
}

var (
	number   = regexp.MustCompile(`^-?\d+`)
	ofReason = regexp.MustCompile(`^[Rr]emoving member (\S+) on (LeaveGroup|heartbeat expiration)`)
	adding   = regexp.MustCompile(`^Adding new member (\S+)`)
	metadata = regexp.MustCompile(`^MemberMetadata\(memberId=([^,)]*)`)
)

// parse reads the text of a line. about says that it is one of those that are to be understood, of this group.
func (l *Log) parse(text string) (e *event, about bool) {
	for _, try := range []func(string) (*event, bool){l.classic, l.member, l.left, l.consumer} {
		if e, about = try(text); about {
			return e, about
		}
	}
	return nil, false
}

// after returns what follows a mark.
func after(text, mark string) (string, bool) {
	_, rest, ok := strings.Cut(text, mark)
	return rest, ok
}

func whole(text string) (int32, string, bool) {
	digits := number.FindString(text)
	n, err := strconv.ParseInt(digits, 10, 32)
	return int32(n), text[len(digits):], err == nil
}

// classic reads lines about generations of classic groups.
func (l *Log) classic(text string) (*event, bool) {
	if rest, ok := after(text, "Preparing to rebalance group "+l.group+" in state "); ok {
		return prepared(rest), true
	}
	if rest, ok := after(text, "Stabilized group "+l.group+" generation "); ok {
		n, rest, ok := whole(rest)
		if !ok {
			return nil, true
		}
		e := &event{what: held, generation: n, count: -1}
		if rest, ok = after(rest, " with "); ok {
			if k, _, ok := whole(rest); ok {
				e.count = int(k)
			}
		}
		return e, true
	}
	if rest, ok := after(text, "Group "+l.group+" with generation "); ok && strings.Contains(rest, " is now empty") {
		n, _, ok := whole(rest)
		if !ok {
			return nil, true
		}
		return &event{what: held, generation: n}, true
	}
	return nil, false
}

// prepared reads "STATE with old generation N (__consumer_offsets-9) (reason: ...)", of which the part in the middle is gone since Kafka 4.0.
func prepared(rest string) *event {
	rest, ok := after(rest, " with old generation ")
	if !ok {
		return nil
	}
	n, rest, ok := whole(rest)
	if !ok {
		return nil
	}
	e := &event{what: preparing, generation: n, count: -1}
	if reason, ok := after(rest, "(reason: "); ok {
		e.reason = strings.TrimSuffix(strings.TrimSuffix(strings.TrimSuffix(reason, "."), ")"), ".")
	}
	if m := adding.FindStringSubmatch(e.reason); m != nil {
		e.member = m[1]
	}
	if m := ofReason.FindStringSubmatch(e.reason); m != nil {
		e.member, e.exit = m[1], history.Exit{How: history.Left}
		if m[2] != "LeaveGroup" {
			e.exit = history.Exit{How: history.Lost, Why: m[2]}
		}
	}
	return e
}

// member reads lines about members that are lost.
func (l *Log) member(text string) (*event, bool) {
	for _, end := range []struct{ says, why string }{
		{" in group " + l.group + " has failed, removing it from the group", "heartbeat expiration"},
		{" in group " + l.group + " has been removed after session timeout expiration", "it never came back with its id"},
	} {
		if id, _, ok := strings.Cut(text, end.says); ok {
			return memberEvent(id, history.Exit{How: history.Lost, Why: end.why})
		}
	}
	if id, _, ok := strings.Cut(text, "] in group "+l.group+" has left, removing it from the group"); ok {
		if id, ok = after(id, "member.id "); ok {
			return &event{what: gone, member: id, exit: history.Exit{How: history.Left}}, true
		}
		return nil, true
	}
	return nil, false
}

// left reads lines about members that left.
func (l *Log) left(text string) (*event, bool) {
	id, rest, ok := strings.Cut(text, " has left group ")
	if !ok || !strings.Contains(rest, "through explicit `LeaveGroup`") {
		return nil, false
	}
	if !strings.HasPrefix(rest, l.group+" through") && !strings.Contains(text, "[Group "+l.group+"] ") {
		return nil, false
	}
	exit := history.Exit{How: history.Left}
	if why, ok := after(rest, "client reason: "); ok && why != "not provided" {
		exit.Why = strings.TrimSuffix(why, ".")
	}
	id, _, _ = strings.Cut(id, " with instance id ")
	return memberEvent(id, exit)
}

// memberEvent has the id at the end of a text, behind "Member" or "member".
func memberEvent(text string, exit history.Exit) (*event, bool) {
	i := max(strings.LastIndex(text, "Member "), strings.LastIndex(text, "member "))
	if i < 0 {
		return nil, true
	}
	id := strings.TrimPrefix(text[i+len("Member "):], "with id ")
	if m := metadata.FindStringSubmatch(id); m != nil {
		id = m[1]
	}
	return &event{what: gone, member: id, exit: exit}, true
}

// consumer reads lines about groups of the consumer protocol.
func (l *Log) consumer(text string) (*event, bool) {
	rest, ok := after(text, "[GroupId "+l.group+"] ")
	if !ok {
		return nil, false
	}
	if n, ok := after(rest, "Bumped group epoch to "); ok {
		return epoch(n, bumped)
	}
	if n, ok := after(rest, "Computed a new target assignment for epoch "); ok {
		e, about := epoch(n, computed)
		if _, name, ok := strings.Cut(n, " with '"); ok && e != nil {
			e.name, _, _ = strings.Cut(name, "'")
		}
		return e, about
	}
	subject, is := rest, false
	for _, prefix := range []string{"Static Member ", "Static member ", "Member "} {
		if subject, is = strings.CutPrefix(rest, prefix); is {
			break
		}
	}
	id, does, _ := strings.Cut(subject, " ")
	if !is || strings.HasPrefix(does, "new assignment state") {
		return nil, false // what is not known here need not matter
	}
	e := &event{what: says, member: id}
	switch {
	case strings.Contains(does, "joins the consumer group"):
		e.what = joined
	case strings.Contains(does, "left the consumer group"):
		e.what, e.exit.How = gone, history.Left
	case strings.Contains(does, "fenced from the group because "):
		e.what, e.exit.How = gone, history.Lost
		e.exit.Why, _ = after(does, "because ")
		e.exit.Why = strings.TrimSuffix(e.exit.Why, ".")
	case strings.HasPrefix(does, "updated its subscribed topics"), strings.HasPrefix(does, "updated its subscribed regex"):
		e.reason = strings.TrimSuffix("member "+id+" "+does, ".")
	default:
		return nil, false
	}
	return e, true
}

func epoch(text string, as what) (*event, bool) {
	n, _, ok := whole(text)
	if !ok {
		return nil, true
	}
	return &event{what: as, generation: n, count: -1}, true
}
