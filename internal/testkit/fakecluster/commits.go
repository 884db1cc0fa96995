package fakecluster

import (
	"cmp"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/internal/group/workload"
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

func (c *Cluster) offsetCommit(conn *connection, r *kmsg.OffsetCommitRequest) kmsg.Response {
	if c.commitCode == 0 { // a refusal writes nothing
		c.replicating++
		c.unlocked(func() { time.Sleep(commitLatency) })
		c.replicating--
	}
	before := c.committed(r.Group)
	response := kmsg.NewPtrOffsetCommitResponse()
	refusal := cmp.Or(wire.Code(c.commitCode), c.checkCommitSize(r))
	for _, t := range r.Topics {
		results := kmsg.OffsetCommitResponseTopic{Topic: t.Topic, TopicID: t.TopicID}
		if view := conn.broker.view(); r.Version >= firstByID {
			t.Topic = view.name(t.TopicID)
		} else {
			t.TopicID = c.storedID(view, t.Topic)
		}
		for _, p := range t.Partitions {
			at := strategy.TopicPartition{Topic: t.Topic, Partition: p.Partition}
			code := wire.UnknownTopicOrPartition // a broker checks its own metadata first
			if t.Topic == "" {
				code = wire.Code(kerr.UnknownTopicID.Code)
			} else if len(text(p.Metadata)) > cmp.Or(c.options.MaxMetadata, c.options.Service.maxMetadata()) {
				code = offsetMetadataTooLarge
			} else if refusal != wire.None {
				code = refusal
			} else if r.MemberID != "" && c.memberCodes[at] != 0 {
				code = wire.Code(c.memberCodes[at])
			} else if conn.broker.view().partition(t.Topic, p.Partition) != nil {
				offset := wire.Offset{
					TopicPartition: at, Offset: p.Offset, LeaderEpoch: p.LeaderEpoch, Metadata: text(p.Metadata),
					TopicID: t.TopicID,
				}
				code = c.commit(conn, wire.Commit{
					Group: r.Group, MemberID: r.MemberID, InstanceID: text(r.InstanceID), Generation: r.Generation,
					Offsets: []wire.Offset{offset},
				})
			}
			if code == wire.None && !holdsReports(r.Group) {
				c.groups.committedAt[at] = time.Now()
				c.overtakeTransactions(r.Group, at)
			}
			if code == wire.None && c.options.OnCommit != nil && !holdsReports(r.Group) &&
				!c.isOutdated(t.Topic, t.TopicID) {
				c.options.OnCommit(Commit{
					Client: conn.client.name, Partition: at, Log: c.partition(at).Log,
					Before: offsetOf(before, at), After: Offset{p.Offset, p.LeaderEpoch},
				})
			}
			results.Partitions = append(results.Partitions,
				kmsg.OffsetCommitResponseTopicPartition{Partition: p.Partition, ErrorCode: int16(code)})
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
			size += recordOverhead + len(r.Group) + len(t.Topic) + len(text(p.Metadata))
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
func (c *Cluster) offsetFetch(view *state, r *kmsg.OffsetFetchRequest) kmsg.Response {
	response := kmsg.NewPtrOffsetFetchResponse()
	if r.Version < 8 {
		response.Topics = c.fetchOffsets(r.Group, r.Topics, r.RequireStable)
	}
	for _, g := range r.Groups {
		var asked []kmsg.OffsetFetchRequestTopic
		if g.Topics != nil {
			asked = []kmsg.OffsetFetchRequestTopic{}
		}
		group := kmsg.OffsetFetchResponseGroup{Group: g.Group}
		for _, t := range g.Topics {
			if r.Version >= firstByID {
				t.Topic = view.name(t.TopicID)
			}
			if t.Topic == "" {
				group.Topics = append(group.Topics, unknownID(t))
			} else {
				asked = append(asked, kmsg.OffsetFetchRequestTopic{Topic: t.Topic, Partitions: t.Partitions})
			}
		}
		for _, t := range c.fetchOffsets(g.Group, asked, r.RequireStable) {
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
	for _, t := range asked {
		results := kmsg.OffsetFetchResponseTopic{Topic: t.Topic}
		for _, index := range t.Partitions {
			at := strategy.TopicPartition{Topic: t.Topic, Partition: index}
			var code int16
			if stable && c.isPending(group, at) {
				code = kerr.UnstableOffsetCommit.Code
				delete(stored, at)
			}
			o := offsetOf(stored, at)
			results.Partitions = append(results.Partitions, kmsg.OffsetFetchResponseTopicPartition{
				Partition: index, Offset: o.Offset, LeaderEpoch: o.Epoch, Metadata: new(stored[at].Metadata),
				ErrorCode: code,
			})
		}
		topics = append(topics, results)
	}
	return topics
}
