package brokerfaults_test

import (
	"slices"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	sim "github.com/assignkit/assignkit/internal/testkit/fakecluster"
	"github.com/assignkit/assignkit/strategy"
)

const (
	// history is the number of records in each partition before the start.
	history = 10
	// lateTopic is created while the group runs. Only the group reads it.
	lateTopic = "returns"
)

// createTopics creates the topics with a history, and chooses the group's start.
func (r *run) createTopics() {
	r.topics = topics
	for i, topic := range topics {
		r.CreateTopic(topic, max(2-i, 1+r.random.IntN(3)))
	}
	r.quiet = at(r.random.IntN(2))
	r.begin = callbacks.Start{From: r.From}
	if r.From != callbacks.FromEarliest {
		for _, p := range r.partitions() {
			r.skipped = slices.Max(r.Produce(p, history))
		}
		time.Sleep(time.Second)
	}
	switch r.From { //nolint:exhaustive // the others need no value
	case callbacks.FromLatest:
		return
	case callbacks.FromOffset:
		r.begin.Offset = history
	case callbacks.FromTimestamp:
		r.begin.Time = time.Now()
	}
	r.produceSome()
}

// isQuiet reports whether a partition has only its history, and is to stay so.
func (r *run) isQuiet(p strategy.TopicPartition) bool {
	records := r.Log(p).Records
	return r.Quiet && p == r.quiet && len(records) == history && records[history-1] <= r.skipped
}

// awaitStarts waits until the group must have stored its starts.
func (r *run) awaitStarts() {
	if r.SlowStart > 0 {
		r.program.excused = true
		r.pass(r.SlowStart + 15*time.Second)
		r.program.excused = false
	}
	if r.From == callbacks.FromEarliest {
		return
	}
	r.pass(10 * time.Second)
	if r.Manual { // starts are stored once the application has committed
		r.settle()
		r.pass(2 * topicInterval)
	}
	if r.program != nil && r.oneIn(2) {
		r.restartGroup()
	}
}

// restartGroup writes records while no member runs.
func (r *run) restartGroup() {
	for len(r.members) > 0 {
		r.leave()
	}
	r.leaving.Wait()
	r.produceSome()
	if _, exists := r.Logs()[r.quiet]; r.oneIn(3) && exists {
		r.Produce(r.quiet, 3)
	}
	for range 1 + r.random.IntN(2) {
		r.join()
	}
}

// outliveRetention lets the partitions stay quiet for longer than offsets last.
// The group then stops, and the coordinator checks for expired offsets.
func (r *run) outliveRetention() {
	const retention = 2 * time.Minute // leaves time for a slow shutdown
	r.settle()
	r.note("the partitions are quiet")
	r.pass(retention)
	before := map[strategy.TopicPartition]sim.Offset{}
	for _, p := range r.partitions() {
		before[p] = r.Committed(group, p)
	}
	for len(r.members) > 0 {
		r.leaveOrCrash(false) // a crash renews nothing
	}
	r.leaving.Wait()
	r.pass(sessionTimeout)
	r.ExpireOffsets(group, retention)
	for p, was := range before {
		if is := r.Committed(group, p); was.Offset >= 0 && is.Offset < 0 {
			r.fail("offset expired", "%s had %+v", name(p), was)
		}
	}
	r.join()
}

// learnLate creates a topic that one member is assigned before its metadata has
// it. That member then gets further partitions of the topic.
func (r *run) learnLate() {
	if slices.Contains(r.topics, lateTopic) {
		return
	}
	r.scaleOut()
	r.settle()
	defer r.program.excuse()()
	r.topics = append(slices.Clone(topics), lateTopic)
	for _, m := range r.members {
		m.consumer.Subscribe(r.topics, consumer.Pattern{}) // a member that has failed is replaced
	}
	r.pass(10 * time.Second)
	slow := pick(r, r.members...)
	r.note("%s is created, and %s learns of it late", lateTopic, slow.Name)
	catchUp := slow.network.FreezeMetadata()
	r.CreateTopic(lateTopic, maxMembers)
	r.Produce(strategy.TopicPartition{Topic: lateTopic}, 3)
	r.pass(8 * time.Second)
	catchUp()
	r.pass(2 * topicInterval)
	r.AddPartitions(lateTopic, maxMembers)
	r.pass(2 * topicInterval)
	for n := range int32(2 * maxMembers) {
		r.Produce(strategy.TopicPartition{Topic: lateTopic, Partition: n}, 3)
	}
}

// checkStart fails for a record from before the start, unless the application
// may have asked for it.
func (i *instance) checkStart(r record) {
	if r.id <= i.skipped && (i.Clean || !i.seeks()) {
		i.fail("record before the start", "offset %d of %s", r.offset, name(r.partition))
	}
}

// detectsTruncation reports whether every offset of the group has a leader
// epoch, without which a client cannot notice a truncated log.
func (r *run) detectsTruncation() bool {
	return r.From != callbacks.FromOffset && (r.Service == sim.Kafka || r.Service == sim.Redpanda)
}
