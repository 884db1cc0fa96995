package faultsim

import (
	"cmp"
	"slices"
	"time"

	"github.com/assignkit/assignkit/internal/group/membership"
)

// This file feeds topic metadata and member settings to a process's state
// machine.

// subscribe changes a process's topics. An empty list means all topics.
func (p *Process) subscribe(topics []string) {
	p.spec.Topics = topics
	if p.spec.Pattern {
		p.match()
		return
	}
	if len(topics) == 0 {
		topics = p.w.names()
	}
	p.topics = topics
	p.step(membership.Subscribe{Topics: topics})
}

// match simulates a pattern subscription, by subscribing only to the process's
// topics that exist.
func (p *Process) match() {
	var topics, gone []string
	for _, t := range p.w.counts() {
		if len(p.spec.Topics) == 0 || slices.Contains(p.spec.Topics, t.Topic) {
			topics = append(topics, t.Topic)
		}
	}
	for _, t := range p.topics {
		if p.w.topics[t].partitions == 0 {
			gone = append(gone, t)
		}
	}
	p.topics, p.knows = topics, p.w.counts()
	p.app.resume()
	p.step(membership.Subscribe{Topics: topics, Gone: gone, Known: append([]membership.TopicCount{}, p.knows...)})
}

// refreshMetadata refreshes the process's topic metadata.
func (p *Process) refreshMetadata() {
	if p.spec.Pattern {
		p.match()
		return
	}
	p.knows = p.w.counts()
	p.app.resume()
	p.step(membership.Metadata{Topics: p.knows})
}

// refreshBeforeJoin performs the metadata refresh that a member waits for
// before it joins.
func (p *Process) refreshBeforeJoin() {
	p.refreshMetadata()
	p.step(membership.PatternRefreshed{})
}

// refreshPeriodically refreshes metadata now, and schedules the next refresh.
func (p *Process) refreshPeriodically() {
	p.refreshMetadata()
	interval := cmp.Or(p.spec.TopicInterval, 500*time.Millisecond)
	p.at(p.w.now+interval+p.w.delay(), p.refreshPeriodically)
}

// reads returns the subscription that the group has for the process.
func (p *Process) reads() []string {
	if p.w.group == nil && p.spec.Garbage || p.w.group != nil && p.draining {
		return nil
	}
	return p.topics
}

// saidCapacity returns the process's capacity as the group sees it.
func (p *Process) saidCapacity() int32 {
	if p.spec.Garbage {
		return 0
	}
	return p.capacity
}

// Drain makes the process give its partitions to other members.
func (p *Process) Drain() {
	p.whenAwake(func() {
		p.draining, p.spec.Drain = true, true
		p.step(membership.Drain{})
	})
}

// SetCapacity changes the process's capacity, if its assignors support
// capacities. With capacity 0, the process gives up all its partitions.
func (p *Process) SetCapacity(n int32) {
	if p.w.group != nil {
		n = min(n, 1)
	}
	p.whenAwake(func() {
		p.draining, p.spec.Drain = n == 0, n == 0
		p.step(membership.Capacity{To: n})
		if !p.refused && n > 0 {
			p.capacity, p.spec.Capacity = n, n
		}
	})
}

// topicID returns the id of the topic that an Assign callback refers to.
// Classic assignments carry no topic ids, so they refer to the current topic of
// that name.
func (p *Process) topicID(name string) [16]byte {
	for _, t := range p.knows {
		if t.Topic == name && p.w.group != nil {
			return t.ID
		}
	}
	return p.w.topics[name].id
}
