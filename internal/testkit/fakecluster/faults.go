package fakecluster

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/strategy"
)

// Elect makes a broker the leader of a partition, under a new leader epoch. No
// record is lost.
func (c *Cluster) Elect(at strategy.TopicPartition, leader int32) {
	defer c.change()()
	c.elect(at, leader, c.partition(at).End())
}

// ElectUnclean elects a leader whose log ends at an offset, rounded down to the
// start of a batch. The leader appends n records before it serves any request.
// ElectUnclean returns their ids.
func (c *Cluster) ElectUnclean(at strategy.TopicPartition, leader int32, end int64, n int) []RecordID {
	defer c.change()()
	c.elect(at, leader, end)
	return c.produce(at, n)
}

func (c *Cluster) elect(at strategy.TopicPartition, leader int32, end int64) {
	old := c.partition(at)
	if !c.options.Service.replicates() {
		old.leader, old.replicas = leader, c.replicas(leader)
		return
	}
	p := &partition{Log: old.prefix(end), leader: leader, replicas: c.replicas(leader), start: old.start}
	p.beginEpoch(old.epoch() + 1)
	c.state.topics[at.Topic].partitions[at.Partition] = p
}

// StopReplication takes a partition's follower out of the in-sync set until the
// next election. The follower keeps serving the records that it has. The leader
// epoch does not change, as in Kafka.
func (c *Cluster) StopReplication(at strategy.TopicPartition) {
	defer c.change()()
	if p := c.partition(at); p.lagging == nil && len(p.replicas) > 1 {
		p.lagging = map[int32]int64{p.replicas[1]: p.End()}
	}
}

// Offload moves a partition's present records to remote storage, where a read
// takes the given time.
func (c *Cluster) Offload(at strategy.TopicPartition, latency time.Duration) {
	defer c.change()()
	p := c.partition(at)
	p.localStart, p.remoteLatency = p.End(), latency
}

// FreezeMetadata stops metadata updates to a broker until [Cluster.Refresh].
// The broker keeps serving the partitions in its stale metadata, under their
// old leader epochs.
func (c *Cluster) FreezeMetadata(broker int32) {
	defer c.change()()
	b := c.brokers[broker]
	b.stale = b.view().clone()
}

// ForgetTopics makes a broker report every topic as unknown until
// [Cluster.Refresh], like a broker that has restarted and has no metadata yet.
func (c *Cluster) ForgetTopics(broker int32) {
	defer c.change()()
	b := c.brokers[broker]
	b.stale = &state{addrs: slices.Clone(c.state.addrs)}
	clear(b.sessions)
}

// Refresh brings a broker's metadata up to date.
func (c *Cluster) Refresh(broker int32) {
	defer c.change()()
	c.brokers[broker].stale = nil
}

// EvictSessions drops a broker's fetch sessions.
func (c *Cluster) EvictSessions(broker int32) {
	defer c.lock()()
	clear(c.brokers[broker].sessions)
}

// Sessions returns the number of fetch sessions that all brokers keep.
func (c *Cluster) Sessions() (n int) {
	defer c.lock()()
	for _, b := range c.brokers {
		n += len(b.sessions)
	}
	return n
}

// Retire makes the open connections respond to Metadata with
// REBOOTSTRAP_REQUIRED (KIP-1102), like a proxy that moves its clients
// elsewhere. The connections still serve other requests. The returned function
// counts the retired connections that are still open.
func (c *Cluster) Retire() (open func() int) {
	defer c.lock()()
	for conn := range c.connections {
		conn.retired = true
	}
	return func() (n int) {
		defer c.lock()()
		for conn := range c.connections {
			if conn.retired {
				n++
			}
		}
		return n
	}
}

// SetQuota limits the bytes a second that each client fetches from each broker.
// Zero lifts the limit.
func (c *Cluster) SetQuota(bytesPerSecond int) {
	defer c.lock()()
	c.quota = bytesPerSecond
}

// SetMaxMetadata changes offset.metadata.max.bytes.
func (c *Cluster) SetMaxMetadata(bytes int) {
	defer c.lock()()
	c.options.MaxMetadata = bytes
}

// Readdress gives a broker a new address. Existing and new connections to the
// old address never get a response. Connections to [Bootstrap] keep working.
func (c *Cluster) Readdress(broker int32) {
	defer c.lock()()
	for conn := range c.connections {
		if conn.RemoteAddr().String() == c.state.addrs[broker] {
			conn.silent = true
		}
	}
	c.state.addrs[broker] = c.newAddr()
}

// Isolate sets whether a broker ignores all client requests. The broker stays
// the leader of its partitions. When the isolation ends, only new connections
// work.
func (c *Cluster) Isolate(broker int32, isolated bool) {
	defer c.lock()()
	b := c.brokers[broker]
	b.silent = isolated
	for conn := range c.connections {
		if isolated && conn.broker == b {
			conn.silent = true
		}
	}
}

// RefuseCommits makes the coordinator respond to all commits with an error
// code. Pass 0 to accept commits again.
func (c *Cluster) RefuseCommits(code int16) {
	defer c.lock()()
	c.commitCode = code
}

// RefuseMemberCommits makes the coordinator respond to members' ordinary commits
// of one partition with an error code. It still accepts a commit from outside
// the group. Pass 0 to accept all again.
func (c *Cluster) RefuseMemberCommits(at strategy.TopicPartition, code int16) {
	defer c.lock()()
	c.memberCodes[at] = code
}

// Ignore makes a connection stop responding once it receives a request with one
// of the API keys. Each call replaces the keys of the previous call.
func (c *Cluster) Ignore(keys ...kmsg.Key) {
	defer c.lock()()
	c.ignored = keys
}

// RefuseSilent sets [Options.RefuseSilent].
func (c *Cluster) RefuseSilent() {
	defer c.lock()()
	c.options.RefuseSilent = true
}
