package fakecluster

import (
	"cmp"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/internal/group/workload"
	"github.com/assignkit/assignkit/internal/kafka/nullable"
	"github.com/assignkit/assignkit/strategy"
)

const offsetMetadataTooLarge wire.Code = 12

// firstByID is the first version of OffsetCommit and OffsetFetch with topic ids.
const firstByID = 10

// An Offset is a committed offset with its leader epoch. Either may be -1.
type Offset struct {
	Offset int64
	Epoch  int32
}

// A Commit describes an offset that the coordinator has just stored.
type Commit struct {
	Client        string
	Partition     strategy.TopicPartition
	Before, After Offset
	Log           Log
}

// Committed returns a group's offset for a partition.
func (c *Cluster) Committed(group string, at strategy.TopicPartition) Offset {
	defer c.lock()()
	return offsetOf(c.committed(group), at)
}

// SetCommitted stores an offset, as an earlier member would have.
func (c *Cluster) SetCommitted(group string, at strategy.TopicPartition, offset int64, metadata string) {
	c.SetCommittedEpoch(group, at, Offset{Offset: offset, Epoch: -1}, metadata)
}

// SetCommittedEpoch is like SetCommitted, with a leader epoch.
func (c *Cluster) SetCommittedEpoch(group string, at strategy.TopicPartition, o Offset, metadata string) {
	defer c.lock()()
	c.groups.committedAt[at] = time.Now()
	c.groups.machine.CompleteTransactional(group,
		wire.Offset{TopicPartition: at, Offset: o.Offset, LeaderEpoch: o.Epoch, Metadata: metadata})
}

// ExpireOffsets runs the coordinator's check for expired offsets once. In a
// group of the consumer protocol that has no members, it deletes the offsets
// whose last commit is older than the retention. Kafka also does so for topics
// that no member subscribes to.
func (c *Cluster) ExpireOffsets(group string, retention time.Duration) {
	defer c.lock()()
	c.groups.consumer.Expire()
	described := c.groups.consumer.Describe()
	if described.Code != wire.None || len(described.Members) > 0 {
		return
	}
	for at := range c.committed(group) {
		if time.Since(c.groups.committedAt[at]) >= retention {
			c.groups.machine.CompleteTransactional(group, wire.Offset{TopicPartition: at, Offset: -1, LeaderEpoch: -1})
		}
	}
}

// Metadata returns the metadata of a group's offset for a partition.
func (c *Cluster) Metadata(group string, at strategy.TopicPartition) string {
	defer c.lock()()
	return c.committed(group)[at].Metadata
}

func (c *Cluster) committed(group string) map[strategy.TopicPartition]wire.Offset {
	stored := map[strategy.TopicPartition]wire.Offset{}
	for _, o := range c.groups.machine.Committed(group) {
		if !c.isOutdated(o.Topic, o.TopicID) {
			stored[o.TopicPartition] = o
		}
	}
	return stored
}

// storedID returns the topic id that the coordinator stores for a commit that
// identifies its topic by name.
func (c *Cluster) storedID(view *state, name string) (id [16]byte) {
	if t := view.topics[name]; t != nil && c.maxVersion(kmsg.OffsetCommit) >= firstByID {
		return t.id
	}
	return id
}

// isOutdated reports whether an offset belongs to an earlier topic of that name.
func (c *Cluster) isOutdated(name string, id [16]byte) bool {
	t := c.state.topics[name]
	return t != nil && id != [16]byte{} && id != t.id
}

func offsetOf(stored map[strategy.TopicPartition]wire.Offset, at strategy.TopicPartition) Offset {
	if o, ok := stored[at]; ok {
		return Offset{o.Offset, o.LeaderEpoch}
	}
	return Offset{-1, -1}
}

// commitLatency is the time until a commit shows. Kafka serves an offset only
// once it is replicated, so a member does not see a commit of the same instant.
const commitLatency = time.Millisecond

// CommitsInFlight counts the open transactions, and the commits that the
// coordinator has received but not stored yet.
func (c *Cluster) CommitsInFlight() int {
	defer c.lock()()
	n := c.replicating
	for _, p := range c.groups.producers {
		p.expire()
		if p.isOpen() {
			n++
		}
	}
	return n
}

func (c *Cluster) offsetCommit(conn *connection, request *kmsg.OffsetCommitRequest) kmsg.Response {
	// A commit shows only once it is replicated. An injected refusal writes
	// nothing, so it does not wait.
	if c.commitCode == 0 {
		c.replicating++
		c.unlocked(func() { time.Sleep(commitLatency) })
		c.replicating--
	}

	before := c.committed(request.Group)
	response := kmsg.NewPtrOffsetCommitResponse()
	refusal := cmp.Or(wire.Code(c.commitCode), c.checkCommitSize(request))
	for _, topic := range request.Topics {
		results := kmsg.OffsetCommitResponseTopic{Topic: topic.Topic, TopicID: topic.TopicID}

		// The request has a topic's id or its name, depending on its version.
		// Fill in the other.
		if view := conn.broker.view(); request.Version >= firstByID {
			topic.Topic = view.name(topic.TopicID)
		} else {
			topic.TopicID = c.storedID(view, topic.Topic)
		}

		for _, partition := range topic.Partitions {
			key := strategy.TopicPartition{Topic: topic.Topic, Partition: partition.Partition}
			metadata := nullable.Text(partition.Metadata)
			code := wire.UnknownTopicOrPartition // a broker checks its own metadata first
			if topic.Topic == "" {
				code = wire.Code(kerr.UnknownTopicID.Code)
			} else if len(metadata) > cmp.Or(c.options.MaxMetadata, c.options.Service.maxMetadata()) {
				code = offsetMetadataTooLarge
			} else if refusal != wire.None {
				code = refusal
			} else if request.MemberID != "" && c.memberCodes[key] != 0 {
				code = wire.Code(c.memberCodes[key])
			} else if conn.broker.view().partition(topic.Topic, partition.Partition) != nil {
				offset := wire.Offset{
					TopicPartition: key, Offset: partition.Offset, LeaderEpoch: partition.LeaderEpoch,
					Metadata: metadata, TopicID: topic.TopicID,
				}
				code = c.commit(conn, wire.Commit{
					Group: request.Group, MemberID: request.MemberID, InstanceID: nullable.Text(request.InstanceID),
					Generation: request.Generation, Offsets: []wire.Offset{offset},
				})
			}

			// Load reports are stored as commits too, but are no consumer's
			// progress.
			if code == wire.None && !holdsReports(request.Group) {
				c.groups.committedAt[key] = time.Now()
				c.overtakeTransactions(request.Group, key)
			}
			if code == wire.None && c.options.OnCommit != nil && !holdsReports(request.Group) &&
				!c.isOutdated(topic.Topic, topic.TopicID) {
				c.options.OnCommit(Commit{
					Client: conn.client.name, Partition: key, Log: c.partition(key).Log,
					Before: offsetOf(before, key), After: Offset{partition.Offset, partition.LeaderEpoch},
				})
			}

			results.Partitions = append(results.Partitions,
				kmsg.OffsetCommitResponseTopicPartition{Partition: partition.Partition, ErrorCode: int16(code)})
		}
		response.Topics = append(response.Topics, results)
	}
	return response
}

// holdsReports reports whether a group exists only to store another group's
// load reports. Such a group has no members.
func holdsReports(group string) bool { return strings.HasSuffix(group, workload.GroupSuffix) }

// checkCommitSize refuses a commit whose records do not fit in one batch of
// __consumer_offsets. The coordinator of Kafka 4 reports that as an unknown
// error.
func (c *Cluster) checkCommitSize(r *kmsg.OffsetCommitRequest) wire.Code {
	const batchOverhead, recordOverhead = 61, 45
	size := batchOverhead
	for _, t := range r.Topics {
		for _, p := range t.Partitions {
			size += recordOverhead + len(r.Group) + len(t.Topic) + len(nullable.Text(p.Metadata))
		}
	}
	switch {
	case size <= cmp.Or(c.options.MaxBatch, 1048588):
		return wire.None
	case c.options.Kafka24:
		return wire.Code(kerr.InvalidCommitOffsetSize.Code)
	}
	return wire.Code(kerr.UnknownServerError.Code)
}

// offsetFetch serves both forms of the request: one group, and since version 8
// a list of groups.
func (c *Cluster) offsetFetch(view *state, request *kmsg.OffsetFetchRequest) kmsg.Response {
	response := kmsg.NewPtrOffsetFetchResponse()
	if request.Version < 8 {
		response.Topics = c.fetchOffsets(request.Group, request.Topics, request.RequireStable)
	}

	for _, wanted := range request.Groups {
		// A nil list asks for all offsets. Any other list must not become nil,
		// even if none of its topics is known.
		var asked []kmsg.OffsetFetchRequestTopic
		if wanted.Topics != nil {
			asked = []kmsg.OffsetFetchRequestTopic{}
		}

		group := kmsg.OffsetFetchResponseGroup{Group: wanted.Group}
		for _, topic := range wanted.Topics {
			if request.Version >= firstByID {
				topic.Topic = view.name(topic.TopicID)
			}
			if topic.Topic == "" {
				group.Topics = append(group.Topics, unknownID(topic))
			} else {
				asked = append(asked, kmsg.OffsetFetchRequestTopic{Topic: topic.Topic, Partitions: topic.Partitions})
			}
		}

		for _, t := range c.fetchOffsets(wanted.Group, asked, request.RequireStable) {
			results := kmsg.OffsetFetchResponseGroupTopic{Topic: t.Topic, TopicID: c.storedID(view, t.Topic)}
			for _, p := range t.Partitions {
				results.Partitions = append(results.Partitions, kmsg.OffsetFetchResponseGroupTopicPartition(p))
			}
			group.Topics = append(group.Topics, results)
		}
		response.Groups = append(response.Groups, group)
	}
	return response
}

func refuseOffsetFetch(r *kmsg.OffsetFetchRequest, code int16) kmsg.Response {
	response := &kmsg.OffsetFetchResponse{ErrorCode: code}
	for _, g := range r.Groups {
		response.Groups = append(response.Groups, kmsg.OffsetFetchResponseGroup{Group: g.Group, ErrorCode: code})
	}
	return response
}

func unknownID(t kmsg.OffsetFetchRequestGroupTopic) kmsg.OffsetFetchResponseGroupTopic {
	results := kmsg.OffsetFetchResponseGroupTopic{TopicID: t.TopicID}
	for _, p := range t.Partitions {
		results.Partitions = append(results.Partitions, kmsg.OffsetFetchResponseGroupTopicPartition{
			Partition: p, Offset: -1, LeaderEpoch: -1, ErrorCode: kerr.UnknownTopicID.Code,
		})
	}
	return results
}

// fetchOffsets returns the requested committed offsets, or all of the group's
// offsets if asked is nil.
func (c *Cluster) fetchOffsets(
	group string, asked []kmsg.OffsetFetchRequestTopic, stable bool,
) []kmsg.OffsetFetchResponseTopic {
	stored := c.committed(group)
	if asked == nil {
		var all []strategy.TopicPartition
		for _, o := range c.groups.machine.Committed(group) {
			all = append(all, o.TopicPartition)
		}
		for _, t := range strategy.ByTopic(all) {
			asked = append(asked, kmsg.OffsetFetchRequestTopic{Topic: t.Topic, Partitions: t.Partitions})
		}
	}

	var topics []kmsg.OffsetFetchResponseTopic
	for _, topic := range asked {
		results := kmsg.OffsetFetchResponseTopic{Topic: topic.Topic}
		for _, index := range topic.Partitions {
			key := strategy.TopicPartition{Topic: topic.Topic, Partition: index}
			var code int16
			// An open transaction may still change the offset, so the client
			// gets an error in its place (KIP-447).
			if stable && c.isPending(group, key) {
				code = kerr.UnstableOffsetCommit.Code
				delete(stored, key)
			}

			offset := offsetOf(stored, key)
			results.Partitions = append(results.Partitions, kmsg.OffsetFetchResponseTopicPartition{
				Partition: index, Offset: offset.Offset, LeaderEpoch: offset.Epoch,
				Metadata: new(stored[key].Metadata), ErrorCode: code,
			})
		}
		topics = append(topics, results)
	}
	return topics
}
