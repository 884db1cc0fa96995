package membership

import (
	"maps"
	"time"
)

// regexPatience is how long a broker may take to assign a new topic of a regex.
// It resolves regexes at most every 10 s, and each further step takes a heartbeat.
const regexPatience = 30 * time.Second

// A regexSubscription lets the broker add a new topic for all members at once. If
// they named it one after another, the first would get all its partitions, and
// would lose those of other topics in exchange.
//
// Existing topics are still named, because a new regex selects nothing at first.
type regexSubscription struct {
	text    string
	dropped string          // a regex that has failed
	implied map[string]Time // topics left to the regex, each with a deadline
}

// activeRegex returns the regex to state in heartbeats.
func (m *ConsumerMachine) activeRegex() string {
	if m.draining || len(m.deferred.topics) > 0 || m.regex.text == m.regex.dropped {
		return ""
	}
	return m.regex.text
}

func (m *ConsumerMachine) regexStated() bool {
	return m.acked != nil && m.acked.Regex == m.activeRegex()
}

// setRegex leaves newly created topics to the regex. It runs before setTopics.
func (m *ConsumerMachine) setRegex(in *Subscribe) {
	implied := map[string]Time{}
	for _, t := range in.Created {
		if until, ok := m.regex.implied[t]; ok {
			implied[t] = until
		} else if !m.subscribes(t) {
			implied[t] = m.now + regexPatience
		}
	}
	m.regex.text, m.regex.implied = in.Regex, implied
}

// followRegex names the topics of which the member has had no partition for a
// while. The broker may not have resolved them: it applies one member's ACLs, and
// does not watch for changed ones. If it has resolved them, nothing moves.
func (m *ConsumerMachine) followRegex() {
	implied := m.regex.implied
	if m.activeRegex() == "" || !m.regexStated() {
		clear(implied)
	}
	if len(implied) == 0 {
		return
	}
	for _, p := range m.assigned {
		if implied[p.Topic] > 0 {
			implied[p.Topic] = m.now + regexPatience
		}
	}
	maps.DeleteFunc(implied, func(_ string, until Time) bool { return m.now >= until })
}
