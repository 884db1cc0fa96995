package kafkacli

import "slices"

// DropUnread removes the topics that have offsets but no subscriber, and returns
// their names. Kafka keeps such offsets for days after the last subscriber.
func (g *Group) DropUnread() []string {
	g.Topics = slices.DeleteFunc(g.Topics, func(t Topic) bool {
		_, unread := slices.BinarySearch(g.unread, t.Name)
		return unread
	})
	return g.unread
}

// unreadTopics returns the sorted topics without a subscriber. Unless the input
// shows subscriptions, those are the topics of which no member has or awaits a
// partition. If nothing is assigned at all, any topic may be read.
func (m *merger) unreadTopics() (names []string) {
	if m.own != nil {
		for _, t := range m.own.Topics {
			if !t.Subscribed && len(m.own.Members) > 0 {
				names = append(names, t.Topic)
			}
		}
		slices.Sort(names)
		return names
	}
	read := map[string]bool{}
	for _, member := range m.Members {
		for _, tp := range member.Owned {
			read[tp.Topic] = true
		}
	}
	for _, r := range m.rows[assignmentRows] {
		for _, tp := range r.target {
			read[tp.Topic] = true
		}
	}
	for _, t := range m.Topics {
		if len(read) > 0 && !read[t.Name] {
			names = append(names, t.Name)
		}
	}
	return names
}
