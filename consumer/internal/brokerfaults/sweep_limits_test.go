package brokerfaults_test

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/strategy"
)

// A kafkaLimit is a violation that no client of Kafka can prevent.
type kafkaLimit struct {
	name string
	// explains is called at the end of a run, with its mutex held.
	explains func(*sweepRun, *sweepViolation) bool
}

// kafkaLimits is the whole list. Keep each entry narrow, give its reason, and
// describe it in docs/limitations.md. A fault of ours never belongs here.
var kafkaLimits = []kafkaLimit{
	// A broker does not say how old a topic is. If the only member that saw it
	// appear dies before it has stored an offset of it, it looks like an old
	// topic.
	{"the only witness of a new topic died", func(r *sweepRun, v *sweepViolation) bool {
		return v.check == noSkip && r.lostOnlyWitness(v.partition)
	}},
	// Kafka has no conditional commit, so others leave a start to its owner for a
	// while. A static owner that dies first and is back sooner looks it up again.
	{"a static member died before it stored a start", func(r *sweepRun, v *sweepViolation) bool {
		if v.check != noSkip || !r.partition(v.partition).appeared.IsZero() {
			return false
		}
		storer := r.processes[r.partition(v.partition).firstStorer]
		return storer != nil && storer.static && storer.warnedOfLateStart && r.struckSender.killed
	}},
	// Heartbeats of one member epoch have no order. If a late one lacks a
	// partition that the member has got since, the broker takes that for its
	// revocation. The member hears of it with its next heartbeat.
	{"a late heartbeat released a partition", func(r *sweepRun, v *sweepViolation) bool {
		overlap := v.check == oneOwner || v.check == noRepeat
		if !overlap || r.struckKey != kmsg.ConsumerGroupHeartbeat || r.fault.Delay == 0 {
			return false
		}
		since := v.when.Sub(r.struck.Add(r.fault.Delay))
		return since >= 0 && since <= r.pace.heartbeat && r.partition(v.partition).gainedInFault
	}},
}

// lostOnlyWitness reports whether only one process ran when a partition's topic
// appeared, and it was killed without having stored an offset of the topic.
func (r *sweepRun) lostOnlyWitness(at strategy.TopicPartition) bool {
	appeared := r.partition(strategy.TopicPartition{Topic: at.Topic}).appeared
	var witnesses []*sweepProcess
	for _, p := range r.processes {
		if p.began.Before(appeared) && (!p.dead || p.ended.After(appeared) || p.killed) {
			witnesses = append(witnesses, p)
		}
	}
	if len(witnesses) != 1 || !witnesses[0].killed {
		return false
	}
	for other, partition := range r.partitions {
		if other.Topic == at.Topic && partition.firstStorer == witnesses[0].name {
			return false
		}
	}
	return true
}
