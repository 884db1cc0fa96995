package sqlstate

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"net/url"
	"regexp"
	"strings"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/strategy"
)

// A source identifies the log that a stored offset refers to. Its ids are as in
// the table, and "" if unknown.
//
// The member column ends with them, which avoids a schema migration. The topic
// id must come last, where older releases look for it. They erase the ids that
// they do not know when they claim a row, so a stored id is never stale.
type source struct{ cluster, topic string }

var sourceSuffix = regexp.MustCompile(`(?: cluster-id=(\S+))?(?: topic-id=(\S{22}))?$`)

func parseSource(memberColumn string) source {
	ids := sourceSuffix.FindStringSubmatch(memberColumn)
	return source{cluster: ids[1], topic: ids[2]}
}

func assignedSource(a *callbacks.Assignment, topic string) source {
	s := source{cluster: url.PathEscape(a.ClusterID)}
	if id := a.TopicIDs[topic]; id != [16]byte{} {
		s.topic = base64.RawURLEncoding.EncodeToString(id[:])
	}
	return s
}

// memberColumn returns the value of the member column.
func (s source) memberColumn(member string) string {
	if s.cluster != "" {
		member += " cluster-id=" + s.cluster
	}
	if s.topic != "" {
		member += " topic-id=" + s.topic
	}
	return member
}

// completedBy fills in the unknown ids from an earlier source.
func (s source) completedBy(earlier source) source {
	if differ(s.cluster, earlier.cluster) {
		return s
	}
	return source{cmp.Or(s.cluster, earlier.cluster), cmp.Or(s.topic, earlier.topic)}
}

func differ(a, b string) bool { return a != "" && b != "" && a != b }

// resumeAt returns the offset at which an assigned partition resumes, given its
// row's source and offset. It fails if that offset may refer to other records.
func (s *Store) resumeAt(a *callbacks.Assignment, p strategy.TopicPartition, was source, next int64) (int64, error) {
	is := assignedSource(a, p.Topic)
	if is.topic != "" && is.topic == was.topic {
		return next, nil
	}
	if differ(is.cluster, was.cluster) {
		// A mirror may have other offsets. The group's copied offset shows where it
		// would go on there.
		copied, ok := a.Committed[p]
		if next <= 0 || ok && copied.Offset == next {
			return next, nil
		}
		has := "no offset"
		if ok {
			has = fmt.Sprint("offset ", copied.Offset)
		}
		return 0, s.unknownSource(a.Group, p.Topic, fmt.Sprintf(
			"offset %d of %s was stored for cluster %s, and the group has %s in cluster %s",
			next, name(p), was.cluster, has, is.cluster))
	}
	if !differ(is.topic, was.topic) {
		return next, nil
	}
	if next > 0 && was.cluster == "" && is.cluster != "" {
		return 0, s.unknownSource(a.Group, p.Topic, fmt.Sprintf(
			"offset %d of %s was stored for another topic id, in an unknown cluster, so the topic is "+
				"either a mirror or was recreated", next, name(p)))
	}
	return 0, nil // the topic was recreated
}

// unknownSource returns an error that tells an operator how to go on.
func (s *Store) unknownSource(group, topic, problem string) error {
	literal := func(text string) string { return "'" + strings.ReplaceAll(text, "'", "''") + "'" }
	update := func(columns string) string {
		return fmt.Sprintf("UPDATE %s SET %s WHERE consumer_group = %s AND topic = %s;",
			s.sql.offsets, columns, literal(group), literal(topic))
	}
	return fmt.Errorf("%w: %s; nothing was changed. Stop the group. For a recreated topic, start over with: %s "+
		"For a mirror, first set each row's next_offset to the mirror's offset of that record, if it differs, "+
		"and then go on with: %s",
		callbacks.ErrMisconfigured, problem, update("member = '', next_offset = 0"), update("member = ''"))
}
