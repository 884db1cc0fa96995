package sqlstate

import (
	"cmp"
	"context"
	"database/sql"
	"encoding/base64"
	"fmt"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/strategy"
)

// A source identifies the log that a stored offset refers to. Its ids are as in
// the table, and "" if unknown.
//
// The member column ends with them, which avoids a schema migration. The topic
// id must come last, where older members look for it. They erase the ids that
// they do not know when they claim a row, so a stored id is never stale.
type source struct{ cluster, topic string }

var sourceSuffix = regexp.MustCompile(`(?: cluster-id=(\S+))?(?: topic-id=(\S{22}))?$`)

// parseSource returns the ids at the end of a member column. Both are optional,
// so the pattern always matches.
func parseSource(memberColumn string) source {
	ids := sourceSuffix.FindStringSubmatch(memberColumn)
	return source{cluster: ids[1], topic: ids[2]}
}

// assignedSource returns the source from which the consumer now reads a topic.
// The ids are encoded so that they contain no spaces.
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

// completedBy fills in the unknown ids from an earlier source, unless that
// source belongs to another cluster.
func (s source) completedBy(earlier source) source {
	if differ(s.cluster, earlier.cluster) {
		return s
	}
	return source{cmp.Or(s.cluster, earlier.cluster), cmp.Or(s.topic, earlier.topic)}
}

// differ reports whether two ids are both known, and not equal.
func differ(a, b string) bool { return a != "" && b != "" && a != b }

// resumeAt returns the offset at which an assigned partition resumes, given its
// row's source and offset. It fails if that offset may refer to other records.
func (s *Store) resumeAt(
	assignment *callbacks.Assignment, partition strategy.TopicPartition, previous source, next int64,
) (int64, error) {
	// An unchanged topic id means the same log, whatever the cluster's id.
	current := assignedSource(assignment, partition.Topic)
	if current.topic != "" && current.topic == previous.topic {
		return next, nil
	}

	if differ(current.cluster, previous.cluster) {
		// A mirror may have other offsets. A translated one may lag, so it proves
		// something only if it is equal.
		committed, ok := assignment.Committed[partition]
		if next <= 0 || ok && committed.Offset == next {
			return next, nil
		}

		groupOffset := "no offset"
		if ok {
			groupOffset = fmt.Sprintf("offset %d, which may lag,", committed.Offset)
		}
		return 0, s.unknownSource(assignment.Group, partition.Topic, fmt.Sprintf(
			"offset %d of %s was stored for cluster %s, and the group has %s in cluster %s",
			next, name(partition), previous.cluster, groupOffset, current.cluster))
	}

	if !differ(current.topic, previous.topic) {
		return next, nil
	}

	// The topic id has changed. Starting over in a mirror would apply records
	// twice, and a row without a cluster id cannot rule a mirror out.
	if next > 0 && previous.cluster == "" && current.cluster != "" {
		return 0, s.unknownSource(assignment.Group, partition.Topic, fmt.Sprintf(
			"offset %d of %s was stored for another topic id, in an unknown cluster, so the topic is "+
				"either a mirror or was recreated", next, name(partition)))
	}
	return 0, nil // the topic was recreated
}

// foreignTopics returns the topics for which the group has stored offsets of
// another cluster, each with that cluster's id.
func (s *Store) foreignTopics(
	ctx context.Context, tx *sql.Tx, assignment *callbacks.Assignment,
) (map[string]string, error) {
	rows, err := tx.QueryContext(ctx, s.sql.sources, assignment.Group)
	if err != nil {
		return nil, err
	}
	defer func() { _ = rows.Close() }() // rows.Err reports errors

	foreign := map[string]string{}
	for rows.Next() {
		var topic, member string
		err = rows.Scan(&topic, &member)
		if err != nil {
			return nil, err
		}

		cluster := parseSource(member).cluster
		if differ(cluster, assignedSource(assignment, topic).cluster) {
			foreign[topic] = cluster
		}
	}
	return foreign, rows.Err()
}

// checkMirror fails if a partition that is new to the store may hold records that
// were stored under another name. next is the offset that its row got from Kafka.
func (s *Store) checkMirror(
	assignment *callbacks.Assignment, partition strategy.TopicPartition, next int64,
	foreignTopics func() (map[string]string, error),
) error {
	foreign, err := foreignTopics()
	if err != nil {
		return err
	}

	// Two things suggest a mirror of another cluster's topic: a name that
	// differs only by a prefix, or a committed offset, which may be a
	// translated one.
	others := slices.Sorted(maps.Keys(foreign))
	others = slices.DeleteFunc(others, func(topic string) bool { return topic == partition.Topic })
	renamed := slices.IndexFunc(others, func(topic string) bool { return isRenamed(topic, partition.Topic) })
	if len(others) == 0 || renamed < 0 && next <= 0 {
		return nil
	}

	// Only an operator can decide, so offer a statement for each case. Without
	// a similar name, use the first topic.
	old := others[max(renamed, 0)]
	rename := s.update(assignment.Group, old, "member = '', topic = "+literal(partition.Topic))
	// The topic id stays, so those rows still cannot resume in another log.
	clusterID := literal(" cluster-id=" + foreign[old])
	forget := s.update(assignment.Group, old, "member = replace(member, "+clusterID+", '')")
	remove := "DELETE FROM " + s.sql.offsets + whereTopic(assignment.Group, old)

	others = slices.DeleteFunc(others, func(topic string) bool { return topic == old })
	more := ""
	if len(others) > 0 {
		more = " The store also has offsets of " + strings.Join(others, ", ") + " for another cluster."
	}
	return fmt.Errorf("%w: %s is new to the store, which has offsets of %s for cluster %s; nothing was changed. "+
		"Stop the group. If %s is the mirror of %s, %s %s "+
		"If its mirror is another topic, move its rows to that topic first. "+
		"If the group reads no mirror of %s, keep its rows and go on with: %s "+
		"If %s is retired, you can instead remove its offsets and state with: %s%s",
		callbacks.ErrMisconfigured, name(partition), old, foreign[old], partition.Topic, old, findOffsets, rename,
		old, forget, old, remove, more)
}

// isRenamed reports whether two topics differ by a prefix, such as MirrorMaker adds.
func isRenamed(a, b string) bool { return strings.HasSuffix(a, "."+b) || strings.HasSuffix(b, "."+a) }

const findOffsets = "first set each row's next_offset to the mirror's offset of its first unprocessed record. " +
	"A translated offset is not exact; see \"Moving to a mirror\" in the package comment. Then go on with:"

// unknownSource returns an error that tells an operator how to go on.
func (s *Store) unknownSource(group, topic, problem string) error {
	return fmt.Errorf("%w: %s; nothing was changed. Stop the group. For a recreated topic, start over with: %s "+
		"For a mirror, %s %s", callbacks.ErrMisconfigured, problem,
		s.update(group, topic, "member = '', next_offset = 0"), findOffsets, s.update(group, topic, "member = ''"))
}

// update returns a statement for an operator, which changes a topic's rows.
func (s *Store) update(group, topic, columns string) string {
	return "UPDATE " + s.sql.offsets + " SET " + columns + whereTopic(group, topic)
}

// whereTopic returns the end of a statement about a group's rows of one topic.
func whereTopic(group, topic string) string {
	return " WHERE consumer_group = " + literal(group) + " AND topic = " + literal(topic) + ";"
}

// literal quotes text as an SQL string.
func literal(text string) string { return "'" + strings.ReplaceAll(text, "'", "''") + "'" }
