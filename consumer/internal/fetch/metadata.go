package fetch

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/consumer/internal/wait"
	"github.com/assignkit/assignkit/internal/kafka/conn"
	"github.com/assignkit/assignkit/internal/kafka/transport"
)

const errRebootstrapRequired = 129 // KIP-1102

// A topicID is zero with brokers before Kafka 2.8.
type topicID = [16]byte

// A topic is what a metadata response says about one.
type topic struct {
	id         topicID
	err        error
	partitions map[int32]*kmsg.MetadataResponseTopicPartition
}

// replaces reports whether t is another topic than the one that p reads.
func (t *topic) replaces(p *Partition) bool {
	return t.id != p.topicID && t.id != topicID{} && p.topicID != topicID{}
}

func address(host string, port int32) string { return net.JoinHostPort(host, strconv.Itoa(int(port))) }

// refreshMetadata runs until the fetcher is closed. It finds the leaders of lost
// partitions at once, and checks all others at intervals: a leader or replica
// that is cut off from the cluster returns empty responses, not errors.
func (f *Fetcher) refreshMetadata() {
	conf := f.cfg.Sarama
	timeout := &conn.Timeout{Min: f.cfg.Timeout, Max: conf.Net.ReadTimeout}
	hedger := &conn.Hedger[*transport.Conn]{Open: func(ctx context.Context, addr string) (*transport.Conn, error) {
		return transport.Dial(ctx, conf, addr, timeout.Get())
	}}
	defer hedger.Close()
	all, replicas := time.NewTicker(f.cfg.Refresh), time.NewTicker(f.cfg.ReplicaRefresh)
	defer all.Stop()
	defer replicas.Stop()
	for {
		var also func(*Partition) bool
		select {
		case <-f.ended.Done():
			return
		case <-all.C:
			also = func(*Partition) bool { return true }
		case <-replicas.C:
			also = func(p *Partition) bool { return p.replica != nobody }
		case <-f.find:
			wait.Sleep(f.ended, gather)
		}
		names, failures := f.wanted(also)
		if len(names) == 0 {
			continue
		}
		switch { // the broker that was asked may be the one that is behind
		case failures > patience:
			hedger.Rotate(5 * time.Second)
		case failures > 1:
			hedger.Rotate(50 * time.Millisecond)
		}
		began := time.Now()
		response, err := conn.Hedge(f.ended, hedger, f.cfg.Brokers.Addrs(),
			func(ctx context.Context, c *transport.Conn) (*kmsg.MetadataResponse, error) {
				return f.askMetadata(ctx, c, names, timeout.Get())
			})
		timeout.Observe(time.Since(began), err)
		f.learn(names, response, err)
	}
}

// wanted returns the topics of lost partitions, and of those that also picks if
// it is not nil. It also returns the most failures in a row of a lost one.
func (f *Fetcher) wanted(also func(*Partition) bool) (names []string, failures int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	topics := map[string]bool{}
	for p := range f.lost {
		topics[p.at.Topic], failures = true, max(failures, p.failures)
	}
	if also != nil {
		open := map[string]bool{}
		for at, p := range f.parts {
			if open[at.Topic] = true; also(p) {
				topics[at.Topic] = true
			}
		}
		maps.DeleteFunc(f.topics, func(name string, _ *topic) bool { return !open[name] })
	}
	return slices.Sorted(maps.Keys(topics)), failures
}

// askMetadata needs no mutex.
func (f *Fetcher) askMetadata(
	ctx context.Context, c *transport.Conn, names []string, timeout time.Duration,
) (*kmsg.MetadataResponse, error) {
	r := kmsg.NewPtrMetadataRequest()
	r.Version, r.AllowAutoTopicCreation = c.Version(kmsg.Metadata), false
	for _, name := range names {
		r.Topics = append(r.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	response, err := transport.Do[*kmsg.MetadataResponse](ctx, c, r, timeout)
	switch {
	case err != nil:
		return nil, err
	case response.ErrorCode == errRebootstrapRequired:
		f.cfg.Brokers.Replace(nil)
		return nil, fmt.Errorf("broker %s requires a rebootstrap", c.Addr())
	case response.ErrorCode != 0:
		return nil, fmt.Errorf("broker %s: %w", c.Addr(), sarama.KError(response.ErrorCode))
	case len(response.Brokers) == 0:
		return nil, fmt.Errorf("metadata from broker %s lists no brokers", c.Addr())
	}
	return response, nil
}

// learn applies the result of a metadata request.
func (f *Fetcher) learn(names []string, response *kmsg.MetadataResponse, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, name := range names {
		f.topics[name] = &topic{err: ErrMissing}
		if err != nil {
			f.topics[name].err = fmt.Errorf("finding the leader: %w", err)
		}
	}
	if err == nil {
		f.store(response)
	}
	var parts []*Partition
	for _, p := range f.parts {
		if _, asked := slices.BinarySearch(names, p.at.Topic); asked {
			parts = append(parts, p)
		}
	}
	slices.SortFunc(parts, func(a, b *Partition) int { return a.at.Compare(b.at) })
	for _, p := range parts {
		t := f.topics[p.at.Topic]
		if !f.lost[p] {
			f.review(p, t)
			continue
		}
		delete(f.lost, p)
		if err := f.follow(p, t); err != nil {
			f.setback(p, err)
		} else {
			f.route(p)
		}
	}
}

func (f *Fetcher) store(response *kmsg.MetadataResponse) {
	nodes := map[int32]string{}
	for _, b := range response.Brokers {
		nodes[b.NodeID] = address(b.Host, b.Port)
	}
	f.cfg.Brokers.Replace(nodes)
	for _, m := range response.Topics {
		if m.Topic == nil {
			continue
		}
		t := &topic{id: m.TopicID, partitions: make(map[int32]*kmsg.MetadataResponseTopicPartition, len(m.Partitions))}
		if m.ErrorCode != 0 {
			t.err = leaderError(sarama.KError(m.ErrorCode))
		}
		for i := range m.Partitions {
			t.partitions[m.Partitions[i].Partition] = &m.Partitions[i]
		}
		f.topics[*m.Topic] = t
	}
}

func leaderError(code sarama.KError) error {
	switch code {
	case sarama.ErrTopicAuthorizationFailed:
		return ErrUnauthorized
	case sarama.ErrUnknownTopicOrPartition, sarama.ErrInvalidTopic:
		return fmt.Errorf("%w: %w", ErrMissing, code)
	case sarama.ErrLeaderNotAvailable, sarama.ErrNoError:
		return ErrNoLeader
	default:
		return fmt.Errorf("finding the leader: %w", code)
	}
}

var (
	errRecreated = fmt.Errorf("%w: the topic was recreated with a new ID", ErrMissing)
	errStale     = errors.New("metadata has an older leader epoch than the partition's last one")
)

// follow gives a partition the leader that metadata names, unless that metadata
// is stale or about another topic of the same name.
func (f *Fetcher) follow(p *Partition, t *topic) error {
	m := t.partitions[p.at.Partition]
	other := t.replaces(p)
	switch {
	case t.err != nil:
		return t.err
	case m == nil:
		return ErrMissing
	case other && (p.pinned || p.doubts < patience):
		p.doubts++
		return errRecreated
	case m.Leader < 0:
		return leaderError(sarama.KError(m.ErrorCode))
	case m.LeaderEpoch != unknown && m.LeaderEpoch < p.leaderEpoch && p.doubts < patience:
		// If it lasts, the epoch is of a deleted topic or of another cluster.
		p.doubts++
		return errStale
	}
	if other && p.next.Offset != unknown {
		p.outOfRange, p.recreated, p.next.Epoch = true, true, unknown
	}
	if t.id != (topicID{}) {
		p.topicID = t.id
	}
	f.lead(p, m.Leader, m.LeaderEpoch)
	return nil
}

func (f *Fetcher) lead(p *Partition, node, epoch int32) {
	if p.last != nobody && p.last != node {
		f.report(LeaderMoved{Partition: p.at, From: p.last, To: node, Epoch: epoch})
	}
	p.leader, p.last, p.leaderEpoch, p.doubts = node, node, epoch, 0
	p.replica, p.caughtUp = nobody, false
}

// review checks a partition that has a leader against new metadata.
func (f *Fetcher) review(p *Partition, t *topic) {
	m := t.partitions[p.at.Partition]
	switch {
	case m == nil || p.leader == nobody || m.Leader < 0 || t.replaces(p):
	case m.LeaderEpoch > p.leaderEpoch, m.LeaderEpoch == unknown && m.Leader != p.leader:
		f.lead(p, m.Leader, m.LeaderEpoch)
		f.route(p)
	case p.replica == nobody || m.LeaderEpoch < p.leaderEpoch:
	case !slices.Contains(m.ISR, p.replica) || slices.Contains(m.OfflineReplicas, p.replica):
		f.leaveReplica(p)
		f.route(p)
	case time.Now().After(p.replicaUntil):
		p.replica, p.caughtUp = nobody, false
		f.route(p)
	}
}
