package membership

import (
	"maps"
	"time"
)

// regexPatience is how long a broker may take to assign a new topic that
// matches a regex. The broker resolves regexes at most every 10 s, and then
// needs a few heartbeats to assign the partitions.
const regexPatience = 30 * time.Second

// A regexSubscription lets the broker add a new topic for all members at once.
// If members subscribed by name one after another, the first member would get
// all the topic's partitions, and lose partitions of other topics in exchange.
//
// Members still subscribe to existing topics by name, because a new regex
// matches nothing until the broker has resolved it.
type regexSubscription struct {
	text    string
	dropped string // a regex that the member has stopped using after an error
	// implied maps each topic that is subscribed only through the regex to the
	// deadline for subscribing to it by name.
	implied map[string]Time
}

// activeRegex returns the regex to send in heartbeats. It is empty while the
// member drains or defers topics, as the regex would subscribe to them anyway.
func (m *ConsumerMachine) activeRegex() string {
	if m.draining || len(m.deferred.topics) > 0 || m.regex.text == m.regex.dropped {
		return ""
	}
	return m.regex.text
}

// regexStated reports whether the broker has acknowledged the active regex, or
// its absence.
func (m *ConsumerMachine) regexStated() bool {
	return m.acked != nil && m.acked.Regex == m.activeRegex()
}

// setRegex records the regex, and the newly created topics that are subscribed
// only through it. Each keeps its first deadline. A topic that the member
// already subscribes to by name stays so, which is why setRegex must run before
// setTopics.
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

// followRegex subscribes to a topic by name if the regex matches it, but the
// member has had none of its partitions for the duration regexPatience. The
// broker may have missed the topic, because it resolves a regex with one
// member's ACLs and ignores ACL changes. If the broker did match the topic,
// adding the name moves no partition.
func (m *ConsumerMachine) followRegex() {
	implied := m.regex.implied

	// Without the regex, the broker learns of the topics only by name.
	if m.activeRegex() == "" || !m.regexStated() {
		clear(implied)
	}
	if len(implied) == 0 {
		return
	}

	// A partition of the topic shows that the regex works for it.
	for _, p := range m.assigned {
		if implied[p.Topic] > 0 {
			implied[p.Topic] = m.now + regexPatience
		}
	}
	maps.DeleteFunc(implied, func(_ string, until Time) bool { return m.now >= until })
}
