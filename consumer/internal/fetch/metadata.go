package fetch

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/internal/metadata"
	"github.com/assignkit/assignkit/internal/kafka/transport"
	"github.com/assignkit/assignkit/internal/wait"
)

// This file finds the leaders of partitions. If a partition has no leader,
// Fetcher.route lists it in f.leaderless and signals f.lookupDue.

// A topicID is a topic's UUID. It is zero with brokers before Kafka 2.8.
type topicID = [16]byte

// replacedBy reports whether t has a different topic id than the topic that p
// reads.
func (p *Partition) replacedBy(t *metadata.Topic) bool {
	return t.ID != p.topicID && t.ID != topicID{} && p.topicID != topicID{}
}

// isNewerThan reports whether p knows a later leader epoch than m has.
func (p *Partition) isNewerThan(m *metadata.Partition) bool {
	return m.LeaderEpoch != unknown && m.LeaderEpoch < p.leaderEpoch
}

func address(host string, port int32) string { return net.JoinHostPort(host, strconv.Itoa(int(port))) }

// refreshMetadata runs until the fetcher is closed. It looks up unknown leaders
// immediately, and refreshes other partitions when their metadata gets old. The
// periodic refresh is needed because a broker that is cut off from the cluster
// returns empty responses, not errors.
func (f *Fetcher) refreshMetadata() {
	ticker := time.NewTicker(max(f.cfg.ReplicaRefresh/refreshChecks, time.Millisecond))
	defer ticker.Stop()
	for {
		periodic := false
		select {
		case <-f.ended.Done():
			return
		case <-ticker.C:
			periodic = true
		case <-f.lookupDue:
			wait.Sleep(f.ended, gatherDelay)
		}

		// A failed lookup is not repeated here. Each partition has its own
		// backoff, and then signals again.
		names, failures := f.topicsToRefresh(periodic)
		if len(names) == 0 {
			continue
		}

		// Repeated failures suggest that this broker's metadata is stale, so
		// try another. In a lasting outage, do not reconnect for each retry.
		switch {
		case failures > maxRetries:
			f.cfg.Metadata.Rotate(5 * time.Second)
		case failures > 1:
			f.cfg.Metadata.Rotate(50 * time.Millisecond)
		}

		response, err := f.cfg.Metadata.Refresh(f.ended, names, nil)
		f.finishLookups(names, response, err)
	}
}

// refreshChecks is how many times per refresh interval the fetcher checks the
// age of its metadata.
const refreshChecks = 4

// topicsToRefresh returns the sorted topics of partitions that need a leader,
// and the highest failure count among those partitions. If periodic is set, it
// adds the topics whose metadata is old.
func (f *Fetcher) topicsToRefresh(periodic bool) (names []string, failures int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	topics := map[string]bool{}
	for p := range f.leaderless {
		topics[p.at.Topic], failures = true, max(failures, p.failures)
	}

	if periodic {
		for _, name := range f.outdated() {
			topics[name] = true
		}
	}
	return slices.Sorted(maps.Keys(topics)), failures
}

// outdated returns the topics for the periodic refresh. Above [metadata.Many]
// partitions it takes a sample. If a broker is cut off, all its partitions get
// new leaders, so one of them shows that. The other topics are refreshed when
// the cache drops them. The caller must hold f.mu.
func (f *Fetcher) outdated() []string {
	due := map[string]bool{}
	sample := map[int32]*metadata.Topic{} // by leader, its topic with the newest metadata
	size := 0
	old := map[string]bool{}

	for at, p := range f.parts {
		t := f.cfg.Metadata.Topic(at.Topic)
		// A follower that falls out of sync keeps responding, and only the
		// metadata shows it. So its topic is never left to the sample.
		if t == nil || p.replica != noBroker && isOld(t, f.cfg.ReplicaRefresh) {
			due[at.Topic] = true
			continue
		}
		if isOld(t, f.cfg.Refresh) && !old[t.Name] {
			old[t.Name] = true
			size += len(t.Partitions)
		}
		// Preferring the newest metadata picks the same topic each time. A
		// topic that was refreshed recently has checked its broker already.
		if s := sample[p.leader]; s == nil || cmp.Or(t.Received.Compare(s.Received), cmp.Compare(s.Name, t.Name)) > 0 {
			sample[p.leader] = t
		}
	}

	for _, t := range sample {
		if old[t.Name] {
			due[t.Name] = true
		}
	}

	// After a leader change, others are likely, so refresh every old topic.
	if size <= metadata.Many || time.Since(f.movedAt) < 2*f.cfg.Refresh {
		maps.Copy(due, old)
	}
	return slices.Collect(maps.Keys(due))
}

// isOld allows a tenth more than the interval, so that the consumer's own
// periodic refresh usually makes the fetcher's unnecessary.
func isOld(t *metadata.Topic, interval time.Duration) bool {
	return time.Since(t.Received) > interval+interval/10
}

// sorted returns, in sorted order, the partitions for which pick returns true.
func (f *Fetcher) sorted(pick func(*Partition) bool) (parts []*Partition) {
	for _, p := range f.parts {
		if pick(p) {
			parts = append(parts, p)
		}
	}
	slices.SortFunc(parts, func(a, b *Partition) int { return a.at.Compare(b.at) })
	return parts
}

// applyMetadata applies a new metadata response, whoever requested it.
// Partitions that wait for a leader are left to [Fetcher.finishLookups].
func (f *Fetcher) applyMetadata(r *metadata.Response) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, p := range f.sorted(func(p *Partition) bool { return !f.leaderless[p] && r.Topics[p.at.Topic] != nil }) {
		f.reviewLeader(p, r.Topics[p.at.Topic])
	}
}

// finishLookups passes the result of a metadata request for the sorted names to
// the partitions that were waiting for it. Partitions of other topics have lost
// their leader since, and wait for the next request.
func (f *Fetcher) finishLookups(names []string, r *metadata.Response, failure error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, p := range f.sorted(func(p *Partition) bool {
		_, asked := slices.BinarySearch(names, p.at.Topic)
		return asked && f.leaderless[p]
	}) {
		delete(f.leaderless, p)
		if failure != nil {
			f.reportAndRetry(p, fmt.Errorf("finding the leader: %w", failure))
			continue
		}

		err := f.adoptLeader(p, r.Topics[p.at.Topic])
		// The consumer renews no committed offset of a missing partition, as
		// the commit could be stored for a recreated topic. Such a topic may
		// have no leader yet, so only finding a leader ends the missing state.
		p.missing = errors.Is(err, ErrMissing) || p.missing && err != nil
		if err != nil {
			f.reportAndRetry(p, err)
		} else {
			f.route(p)
		}
	}
}

// leaderError translates a metadata error to the one that a partition reports.
// A partition may lack a leader without any error code.
func leaderError(err error) error {
	switch kind := transport.KindOf(err); {
	case kind == transport.Denied:
		return ErrUnauthorized
	case kind == transport.Missing:
		return fmt.Errorf("%w: %w", ErrMissing, err)
	case kind == transport.Leaderless, errors.Is(err, sarama.ErrNoError):
		return ErrNoLeader
	}
	return fmt.Errorf("finding the leader: %w", err)
}

var (
	errRecreated = fmt.Errorf("%w: the topic was recreated with a new ID", ErrMissing)
	errStale     = errors.New("metadata has an older leader epoch than the partition's last one")
)

// adoptLeader sets a partition's leader from metadata. It returns an error if
// the metadata has no leader, is stale, or describes another topic of the same
// name.
func (f *Fetcher) adoptLeader(part *Partition, topic *metadata.Topic) error {
	if topic == nil {
		return ErrMissing
	}

	described := topic.Partition(part.at.Partition)
	replaced := part.replacedBy(topic)
	switch {
	case topic.Err != nil:
		return leaderError(topic.Err)
	case described == nil:
		return ErrMissing
	case replaced && (part.pinned || part.mismatches < maxRetries):
		// Another topic id may come from a stale broker, so it counts only once
		// it has been seen repeatedly. A pinned partition never follows it: the
		// caller has asked for one id, by Config.TopicID.
		part.mismatches++
		return errRecreated
	case described.Leader < 0:
		return leaderError(sarama.KError(described.ErrorCode))
	case part.isNewerThan(described) && part.mismatches < maxRetries:
		// The metadata has an older leader epoch than the partition, so it is
		// probably stale. If that keeps happening, the partition's epoch must
		// have come from a deleted topic or another cluster.
		part.mismatches++
		return errStale
	}

	// An offset of the deleted topic means nothing in the new one. These flags
	// make the next lookup move to the log's start.
	if replaced && part.next.Offset != unknown {
		part.outOfRange = true
		part.recreated = true
		part.next.Epoch = unknown
	}

	if topic.ID != (topicID{}) {
		part.topicID = topic.ID
	}
	f.setLeader(part, described.Leader, described.LeaderEpoch)
	return nil
}

// setLeader makes a partition read from the given leader, and reports a move.
// The old leader's choice of replica and its log end no longer count. The
// caller must then route the partition.
func (f *Fetcher) setLeader(p *Partition, node, epoch int32) {
	if p.lastLeader != noBroker && p.lastLeader != node {
		f.report(LeaderMoved{Partition: p.at, From: p.lastLeader, To: node, Epoch: epoch})
		f.movedAt = time.Now()
	}

	p.leader = node
	p.lastLeader = node
	p.leaderEpoch = epoch
	p.mismatches = 0
	p.replica = noBroker
	p.caughtUp = false
}

// reviewLeader updates a partition's leader from new metadata. It also stops
// reading from a follower that is out of sync or that has been used for longer
// than [replicaLease].
func (f *Fetcher) reviewLeader(p *Partition, t *metadata.Topic) {
	m := t.Partition(p.at.Partition)
	switch {
	case m == nil || p.leader == noBroker || m.Leader < 0 || p.replacedBy(t):
		// One response, perhaps from a stale broker, must not stop a fetch that
		// works. If the fetch fails, adoptLeader deals with these cases.
	case p.isNewerThan(m):
		// The metadata is stale, and would lead back to an earlier leader.
	case m.LeaderEpoch > p.leaderEpoch || m.Leader != p.leader: // diskless brokers keep the epoch
		f.setLeader(p, m.Leader, m.LeaderEpoch)
		f.route(p)
	case p.replica == noBroker:
	case !slices.Contains(m.ISR, p.replica) || slices.Contains(m.OfflineReplicas, p.replica):
		// Such a follower gets new records late, or never.
		f.leaveReplica(p)
		f.route(p)
	case time.Now().After(p.replicaUntil):
		// Unlike leaveReplica, this keeps the client's rack in the requests, so
		// that the leader chooses a replica again.
		p.replica, p.caughtUp = noBroker, false
		f.route(p)
	}
}
