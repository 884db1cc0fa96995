package brokerlog

import (
	"regexp"
	"regexp/syntax"
	"strconv"
	"strings"
	"time"

	"github.com/assignkit/assignkit/cli/internal/history"
	"github.com/assignkit/assignkit/internal/lazy"
)

// An eventKind classifies a log line.
type eventKind uint8

const (
	preparing    eventKind = iota // a rebalance began
	completed                     // a generation completed
	removed                       // the group became empty after a generation
	bumped                        // the group epoch increased
	computed                      // a target assignment was computed
	synced                        // the coordinator received the leader's assignment
	joined                        // a member joined
	gone                          // a member left or was removed
	wasGone                       // a member left, but the broker logged this only after the rebalance
	returned                      // a static member rejoined with a new id
	resubscribed                  // a member changed its subscription
)

// An event is a parsed log line.
type event struct {
	kind       eventKind
	at         time.Time
	generation int32
	count      int    // number of members, or -1 if unknown
	members    string // member IDs joined by ", "; a slice would make events non-comparable
	reason     string
	exit       history.Exit
	name       string // the assignor's name, or the old ID of a static member that rejoined
	target     string // member IDs in the target assignment, separated by ", "
}

// A message is a regular expression for one coordinator log message. GROUP
// stands for the group's name, and named submatches fill the fields of the
// event.
type message struct {
	pattern string
	kind    eventKind
	exit    history.Exit
}

const (
	generation = `(?P<generation>1?\d{1,9})\b`
	member     = `(?P<members>.+?)`
	memberSet  = `\w*[(\[](?P<members>.*)[)\]]` // a set of member IDs, as Scala or Java prints it
	tagged     = `\[Group(?:Id)? GROUP\] (?:(?:Static|Dynamic) )?`
	instance   = `(?: with instance id .+?)?`
	leaveGroup = "through explicit `?LeaveGroup`?(?: request)?(?:; client reason: (?:not provided|(?P<why>.*)))?"
)

var (
	left        = history.Exit{How: history.Left}
	expired     = history.Exit{How: history.Lost, Why: "heartbeat expiration"}
	notRejoined = history.Exit{How: history.Lost, Why: "rebalance timeout"}
	notSynced   = history.Exit{How: history.Lost, Why: "no SyncGroup in time"}
	neverJoined = history.Exit{How: history.Lost, Why: "it never came back with its id"}
)

// messages lists the log messages to recognize. They come from
// GroupCoordinator.scala in Kafka 0.10 to 3.9, and from
// GroupMetadataManager.java in Kafka 3.7 to 4.4.
var messages = []message{
	{kind: preparing, pattern: `Preparing to re(?:balance|stabilize) group GROUP ` +
		`(?:in state \w+ )?with old generation ` +
		generation + `(?:.*?\(reason: (?:(?P<reason>.*)\)|(?P<reason>.*)))?`},
	{kind: completed,
		pattern: `Stabilized group GROUP generation ` + generation + `(?:.*? with (?P<count>\d+) members)?`},
	{kind: completed, pattern: `Group GROUP with generation ` + generation + ` is now (?P<empty>empty)`},
	{kind: removed, pattern: `Group GROUP generation ` + generation + ` is (?P<empty>dead) and removed`},
	{kind: synced, pattern: `Assignment received from leader .*?for group GROUP for generation ` + generation +
		`(?:\. The group has (?P<count>\d+))?`},
	{kind: joined, pattern: `Pending dynamic member with id ` + member + ` joins group GROUP in `},
	{kind: joined, pattern: `\w+ [Mm]ember with .*? joins group GROUP in .*? new member id ` + member +
		` (?:for this member )?and add`},
	{`Member(?:\[.*member\.id | )` + member + `\]? in group GROUP has left`, gone, left},
	{`Member (?:MemberMetadata\(memberId=` + member + `, .*|` + member + `) has left group GROUP ` +
		leaveGroup, wasGone, left},
	{`Member ` + member + ` in group GROUP has failed`, gone, expired},
	{`Pending member ` + member + ` in group GROUP has been removed`, gone, neverJoined},
	{`Group GROUP removed? dynamic members who haven.t joined: ` + memberSet, gone, notRejoined},
	{`Group GROUP removed members who haven.t sent their sync requests: ` + memberSet, gone, notSynced},

	{kind: bumped, pattern: tagged + `Bumped group epoch to ` + generation},
	{kind: computed, pattern: tagged + `Computed a new target assignment for epoch ` + generation +
		`(?: with '(?P<name>[^']*)')?(?:[^{]*: \{(?P<target>.*\}[)\]])\})?`},
	{kind: returned, pattern: `Static member .*? joins group GROUP in .*? Replacing previously mapped member`},
	{kind: returned, pattern: tagged + `member .*? re-joins the consumer group` +
		`(?:.*? new member (?P<members>\S+) to replace the existing member (?P<name>\S+)\.)?`},
	{kind: joined, pattern: tagged + `[Mm]ember (?P<members>\S+)` + instance + ` joins the consumer group`},
	{kind: resubscribed, pattern: tagged + `Member (?P<reason>\S+ updated its subscribed .*)`},
	{tagged + `[Mm]ember ` + member + instance + ` left the consumer group`, gone, left},
	{tagged + `[Mm]ember ` + member + instance + ` has left group ` + leaveGroup, gone, left},
	{tagged + `Member ` + member + ` fenced from the group because (?P<why>.*)`, gone, history.Exit{How: history.Lost}},
}

// reasons matches the rebalance reasons that contain member IDs.
var reasons = compile("", []message{
	{pattern: `^Adding new member ` + member + `(?: with group instance|;|$)`},
	{pattern: `^[Rr]emoving member ` + member + ` on LeaveGroup`, exit: left},
	{pattern: "^explicit `?LeaveGroup`? request for " + memberSet + ` members`, exit: left},
	{pattern: `^[Rr]emoving member ` + member + ` on heartbeat expiration`, exit: expired},
	{pattern: `^Removing ` + memberSet + ` on pending sync request expiration`, exit: notSynced},
})

// routine matches known messages that are irrelevant to a group's history.
var routine = lazy.Regexp(`(?i)unknown member id|adding new static member|` +
	`pending member|re-joins the consumer|` +
	`temporarily left|new assignment state|transitioned from|computed new (subscription )?metadata|` +
	`(un)?load(ing|ed) (\w+ )?(group|member)|empty assignment|converted the |scanned \d+ topics|transitioned to dead|` +
	`skipping rebalance stage|notification of heartbeat expiration|expired offsets|tombstone|` +
	`offsets of the group|simple consumer group`)

// A matcher is a message pattern compiled for one group.
type matcher struct {
	message
	literal  string // a substring of every match; much cheaper to search for than the pattern
	compiled func() *regexp.Regexp
}

func compile(group string, list []message) (matchers []matcher) {
	for _, m := range list {
		pattern := strings.ReplaceAll(m.pattern, "GROUP", regexp.QuoteMeta(group))
		matchers = append(matchers, matcher{m, longestLiteral(pattern), lazy.Regexp(pattern)})
	}
	return matchers
}

func longestLiteral(pattern string) (longest string) {
	re, err := syntax.Parse(pattern, syntax.Perl)
	if err != nil || re.Op != syntax.OpConcat {
		return ""
	}
	for _, part := range re.Sub {
		if part.Op == syntax.OpLiteral && part.Flags&syntax.FoldCase == 0 && len(part.Rune) > len(longest) {
			longest = string(part.Rune)
		}
	}
	return longest
}

// parse returns the event for the first pattern that matches text, and the
// offset of the match. The event is nil if no pattern matches.
func parse(matchers []matcher, text string) (e *event, start int) {
	for _, m := range matchers {
		if !strings.Contains(text, m.literal) {
			continue
		}
		parts := m.compiled().FindStringSubmatch(text)
		// A static member that "temporarily left" is still in the group.
		if parts == nil || m.kind == gone && strings.Contains(parts[0], " temporarily left") {
			continue
		}
		e = &event{kind: m.kind, exit: m.exit, count: -1}
		for i, name := range m.compiled().SubexpNames() {
			if parts[i] != "" {
				e.set(name, parts[i])
			}
		}
		if e.reason != "" {
			if cause, _ := parse(reasons, e.reason); cause != nil {
				e.members, e.exit = cause.members, cause.exit
			}
		}
		return e, strings.Index(text, parts[0])
	}
	return nil, 0
}

var targetMember = lazy.Regexp(`(?:^|, )([^\s=]+)=\w*Assignment`)

func (e *event) set(field, value string) {
	number, _ := strconv.Atoi(value)
	switch field {
	case "generation":
		e.generation = int32(number)
	case "count", "empty":
		e.count = number
	case "members":
		e.members = value
	case "target":
		var ids []string
		for _, m := range targetMember().FindAllStringSubmatch(value, -1) {
			ids = append(ids, m[1])
		}
		e.target = strings.Join(ids, ", ")
	case "name":
		e.name = value
	case "why":
		e.exit.Why = strings.TrimSuffix(value, ".")
	case "reason":
		e.reason = strings.TrimSuffix(value, ".")
		if e.kind == resubscribed {
			e.reason = "member " + e.reason
		}
	}
}
