package brokerfaults_test

import (
	"slices"
	"time"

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
// describe it in docs/reference/limitations.md. A fault of ours never belongs
// here.
var kafkaLimits = []kafkaLimit{
	// A broker does not say how old a topic is. If the only member that saw it
	// appear dies before it has stored an offset of it, it looks like an old
	// topic.
	{"the only witness of a new topic died", func(r *sweepRun, v *sweepViolation) bool {
		return v.check == noSkip && r.lostOnlyWitness(v.partition)
	}},
	// Kafka has no conditional commit, so only its owner stores the end of a
	// partition as a start. If it dies first, the next owner looks the end up
	// again, and must warn.
	{"a member died before it stored a start", func(r *sweepRun, v *sweepViolation) bool {
		return v.check == noSkip && r.startedAfterDeath(v.partition) && v.offset < r.partition(v.partition).firstOffset
	}},
	// A partition without an offset looks added if others of its topic have
	// one. Its owner repeats rather than skips, and must warn.
	{"a partition without an offset looked added", func(r *sweepRun, v *sweepViolation) bool {
		storer := r.processes[r.partition(v.partition).firstStorer]
		return v.check == noReplay && storer != nil && storer.warnedOfGuess && !r.struck.IsZero()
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
	// A member hears of a loss only afterwards. A call of its handler after the
	// next owner's OnAssign has no former owner, and is still a violation.
	{"OnLost came after the next OnAssign", func(r *sweepRun, v *sweepViolation) bool {
		if v.former == nil || v.former != r.struckSender {
			return false
		}
		return slices.ContainsFunc(r.partition(v.partition).losses, func(loss time.Time) bool {
			return !loss.Before(v.when) && loss.Sub(v.when) <= lossNotice
		})
	}},
	// The response holds the member id, for which the coordinator then waits.
	// Sending the request again would add or replace a member.
	{"the response to a first JoinGroup was lost", func(r *sweepRun, v *sweepViolation) bool {
		join, ok := r.struckBody.(*kmsg.JoinGroupRequest)
		if v.check != noLongWait || !ok || join.MemberID != "" {
			return false
		}
		return (r.fault.Silence || r.fault.Disconnect) && v.excess <= defaultRebalanceTimeout
	}},
}

const (
	// lossNotice is how long OnLost may come after the next owner has begun.
	lossNotice = 2 * time.Second

	defaultRebalanceTimeout = time.Minute
)

// startedAfterDeath reports whether an old partition had no offset when a
// process was killed, and got its first from one that warned of a late start.
func (r *sweepRun) startedAfterDeath(at strategy.TopicPartition) bool {
	partition := r.partition(at)
	if r.struck.IsZero() || !r.fault.kills || !partition.appeared.IsZero() {
		return false
	}
	storer := r.processes[partition.firstStorer]
	return storer != nil && storer.warnedOfLateStart && partition.firstStored.After(r.struck)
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
