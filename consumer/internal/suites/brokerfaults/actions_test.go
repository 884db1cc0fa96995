package brokerfaults_test

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/callbacks"
	sim "github.com/assignkit/assignkit/internal/testkit/fakecluster"
)

// An action is one step of a seeded test, such as a fault or a member's
// restart.
type action struct {
	do     func(*run)
	rarity int // a higher value means that fewer seeds use the action
}

var actions = []action{
	{(*run).truncate, 0},
	{(*run).elect, 0},
	{(*run).stopReplication, 1},
	{(*run).readdress, 1},
	{(*run).isolate, 4},
	{(*run).silence, 1},
	{(*run).throttle, 1},
	{(*run).evictSessions, 1},
	{(*run).rebootstrap, 2},
	{(*run).freezeMetadata, 0},
	{(*run).forgetTopics, 1},
	{(*run).addPartitions, 0},
	{(*run).recreate, 2},
	{(*run).scaleOut, 0},
	{(*run).scaleIn, 0},
	{(*run).restart, 0},
	{(*run).restartAll, 1},
	{(*run).misroute, 1},
}

// losingLogs lists the actions that can lose records, so that their offsets are
// reused for other records.
var losingLogs = []func(*run){(*run).truncate, (*run).recreate, (*run).restartAll}

func (a action) is(list ...func(*run)) bool {
	return slices.ContainsFunc(list, func(do func(*run)) bool {
		return reflect.ValueOf(do).Pointer() == reflect.ValueOf(a.do).Pointer()
	})
}

// An ending undoes a temporary fault.
type ending struct {
	at time.Time
	do func()
}

// endWithin schedules the end of a fault after a random delay. It replaces any
// end that was scheduled under the same name.
func (r *run) endWithin(most time.Duration, name string, do func()) {
	r.endings[name] = ending{time.Now().Add(time.Duration(r.random.Int64N(int64(most)))), do}
}

func (r *run) endFaults(due time.Time) {
	for _, name := range slices.Sorted(maps.Keys(r.endings)) {
		if e := r.endings[name]; !e.at.After(due) {
			r.note("end of %s", name)
			e.do()
			delete(r.endings, name)
		}
	}
}

func (r *run) anyBroker() int32 { return r.random.Int32N(brokers) }

func (r *run) truncate() {
	if !r.detectsTruncation() {
		return
	}
	p, leader := pick(r, r.partitions()...), r.anyBroker()
	end := r.Log(p).End()
	ids := r.ElectUnclean(p, leader, r.random.Int64N(end+1), pick(r, 0, 3, int(end)/2, int(end)+10))
	now := r.Log(p).End()
	r.note("unclean election of broker %d cuts %s from %d to %d; it grows to %d",
		leader, name(p), end, now-int64(len(ids)), now)
}

func (r *run) elect() {
	p, leader := pick(r, r.partitions()...), r.anyBroker()
	r.note("broker %d leads %s", leader, name(p))
	r.Elect(p, leader)
}

func (r *run) stopReplication() {
	p := pick(r, r.partitions()...)
	r.note("the follower of %s leaves the in-sync set", name(p))
	r.StopReplication(p)
}

func (r *run) readdress() {
	for _, b := range pick(r, []int32{r.anyBroker()}, []int32{0, 1, 2}) {
		r.note("broker %d gets a new address", b)
		r.Readdress(b)
	}
}

// isolate makes a broker unresponsive for so long that stalled members must
// fail the readiness check.
func (r *run) isolate() {
	b := r.anyBroker()
	r.note("broker %d goes silent", b)
	r.Isolate(b, true)
	r.produceSome()
	r.pass(maxReadyStall + 10*time.Second)
	r.note("broker %d accepts connections again", b)
	r.Isolate(b, false)
}

func (r *run) silence() {
	m := pick(r, r.members...)
	keys := pick(r, nil, []kmsg.Key{kmsg.Fetch}, []kmsg.Key{kmsg.OffsetCommit},
		[]kmsg.Key{kmsg.Heartbeat, kmsg.ConsumerGroupHeartbeat},
		[]kmsg.Key{kmsg.Metadata}, []kmsg.Key{kmsg.ListOffsets, kmsg.OffsetForLeaderEpoch})
	r.note("connections of %s go silent; request keys %d", m.Name, keys)
	m.network.Silence(keys...)
}

func (r *run) throttle() {
	quota := pick(r, 100, 300)
	r.note("quota of %d bytes a second", quota)
	r.SetQuota(quota)
	r.endWithin(30*time.Second, "the quota", func() { r.SetQuota(0) })
}

func (r *run) evictSessions() {
	b := r.anyBroker()
	r.note("broker %d evicts its fetch sessions", b)
	r.EvictSessions(b)
}

func (r *run) rebootstrap() {
	if !r.Kafka24 && r.Service == sim.Kafka {
		r.note("the open connections require a rebootstrap")
		r.Retire()
	}
}

func (r *run) freezeMetadata() {
	b := r.anyBroker()
	r.note("broker %d gets no more metadata", b)
	r.FreezeMetadata(b)
	r.endWithin(20*time.Second, fmt.Sprintf("stale metadata on broker %d", b), func() { r.Refresh(b) })
}

// forgetTopics makes one broker report all topics as unknown. It first ends
// other faults, because a client may treat a topic as deleted if all brokers
// report it as unknown.
func (r *run) forgetTopics() {
	r.endFaults(time.Now().Add(time.Hour))
	b := r.anyBroker()
	r.note("broker %d knows no topics", b)
	r.ForgetTopics(b)
	r.endWithin(8*time.Second, fmt.Sprintf("stale metadata on broker %d", b), func() { r.Refresh(b) })
}

func (r *run) addPartitions() {
	topic := pick(r, topics...)
	n := 1 + r.random.IntN(2)
	before := r.partitions()
	if len(before) >= 10 {
		return
	}
	r.note("%s gets %d more partitions", topic, n)
	r.AddPartitions(topic, n)
	for _, p := range r.partitions() {
		if !slices.Contains(before, p) {
			r.Produce(p, 10)
		}
	}
	if r.oneIn(2) {
		r.scaleOut()
	}
}

// recreate deletes a topic and creates it again, after the group has caught up.
func (r *run) recreate() {
	r.settle()
	topic, gap := pick(r, topics...), pick(r, 0, time.Second, 3*topicInterval)
	if r.Kafka24 || !r.Service.HasTopicIDs() {
		// Without topic ids, clients detect a recreation only if they see the
		// topic missing. That can take a whole request timeout if a connection
		// has stopped responding.
		gap = 45 * time.Second
	}
	r.oracle.stop() // franz-go stops reading a topic whose id changes
	if r.commitsByName() {
		r.awaitCommits()
	}
	r.note("%s is deleted", topic)
	r.DeleteTopic(topic)
	r.pass(gap)
	n := 1 + r.random.IntN(3)
	r.note("%s is created with %d partitions", topic, n)
	r.CreateTopic(topic, n)
	for _, p := range r.partitions() {
		if p.Topic == topic {
			r.Produce(p, pick(r, 3, 100))
		}
	}
	r.startOracle()
	if r.From != callbacks.FromEarliest {
		// Wait for commits. Without them, if all members stopped, a new member
		// would correctly start at the latest offset and skip records.
		r.settle()
	}
}

// awaitCommits waits until no commit is in flight. One that names its topic
// would be stored for a recreated one, and no client can prevent that.
func (r *run) awaitCommits() {
	r.within(maxRecovery, func() error {
		if n := r.CommitsInFlight(); n > 0 {
			return fmt.Errorf("%d commits are in flight, want none in an idle group", n)
		}
		return nil
	})
}

func (r *run) scaleOut() {
	if len(r.members) == maxMembers {
		r.leave()
	}
	r.join()
}

func (r *run) scaleIn() {
	if len(r.members) == 1 {
		r.join()
		return
	}
	r.leave()
}

func (r *run) restart() {
	r.leave()
	r.pass(pick(r, 0, time.Second))
	r.join()
}

// restartAll changes the cluster while the whole group is down.
func (r *run) restartAll() {
	for len(r.members) > 0 {
		r.leave()
	}
	r.pass(5 * time.Second)
	pick(r, (*run).truncate, (*run).addPartitions, (*run).elect)(r)
	r.join()
}

// leave crashes, cancels or closes a random member. It does not wait for the
// member to stop.
func (r *run) leave() { r.leaveOrCrash(true) }

func (r *run) leaveOrCrash(mayCrash bool) {
	i := r.random.IntN(len(r.members))
	m := r.members[i]
	r.members = slices.Delete(r.members, i, i+1)
	ended := m.Done
	switch way := r.random.IntN(4); {
	case way == 0 && !r.Clean && mayCrash:
		r.note("%s crashes", m.Name)
		m.crash()
	case way == 1 && !r.Clean:
		r.note("the context of %s is cancelled", m.Name)
		m.Cancel()
	default:
		r.note("%s is closed", m.Name)
		go m.close()
		if m.api == viaPoll { // time only Close, because the application's poll loop may be blocked for longer
			closed := make(chan struct{})
			go func() { _ = m.consumer.Close(); close(closed) }()
			ended = closed
		}
	}
	r.leaving.Go(func() { r.checkShutdown(m, ended) })
}
