package saramawrap

import (
	"cmp"
	"slices"
	"sync"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/strategy"
)

// A receipt records an assignment that a member of an attachment has received.
// Its partitions are sorted. Member is empty until Setup or this process's plan
// reveals it.
type receipt struct {
	protocol.Sibling
	strategy string // the name of the strategy that the group has chosen
	userData []byte
	follows  bool // another process has run the assignor, as far as this one knows
}

func newReceipt(name string, a *sarama.ConsumerGroupMemberAssignment, generation int32) receipt {
	sibling := protocol.Sibling{Generation: generation, Partitions: partitionlist.FromMap(a.Topics)}
	return receipt{Sibling: sibling, strategy: name, userData: a.UserData}
}

// matches reports whether these claims are the receipt's. A partition has one
// owner in a generation, so the first one decides.
func (r *receipt) matches(generation int32, claims map[string][]int32) bool {
	if r.Generation != generation || len(r.Partitions) == 0 {
		return false
	}
	first := r.Partitions[0]
	return slices.Contains(claims[first.Topic], first.Partitions[0])
}

// hasTopic reports whether the receipt has partitions of a matching topic.
func (r *receipt) hasTopic(matches func(topic string) bool) bool {
	return slices.ContainsFunc(r.Partitions, func(t strategy.TopicPartitions) bool { return matches(t.Topic) })
}

// A roster follows the assignments of an attachment's members, and what they
// know of the group. Sarama names no member when it calls a strategy, so the
// roster tells them apart by their topics. The zero value is ready to use. It
// is safe for concurrent use.
type roster struct {
	mu         sync.Mutex
	receipts   []receipt // those with partitions, oldest first
	generation int32     // of the latest assignment
	asking     bool      // joins have served a request for a rebalance since the last assignment
	rosterState
}

// A rosterState is the part of a roster that decides what a join sends.
type rosterState struct {
	assigned    int  // counts the assignments, so a join can tell if one came since the last
	mayLead     bool // the only assignment so far is a follower's, which a restarted static leader also gets
	rebalancing bool // a rebalance is announced or requested, so no join may be repeated
	requested   bool // no join has served the request yet; implies rebalancing
}

// noteAssignment adds a receipt in place of the earlier ones for its topics.
func (r *roster) noteAssignment(got receipt) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.assigned++
	r.mayLead = r.assigned == 1 && got.follows

	// The rebalance is over. A request that none of its joins has served still
	// needs another rebalance.
	if got.Generation != r.generation {
		r.generation = got.Generation
		r.rebalancing = r.requested
		r.asking = false
	}
	if len(got.Partitions) == 0 {
		return
	}

	claims := partitionlist.ToMap(got.Partitions)
	if slices.ContainsFunc(r.receipts, func(old receipt) bool { return old.matches(got.Generation, claims) }) {
		return // a follower has joined the same generation again
	}

	// Receipts of the same generation belong to other members, and stay.
	r.receipts = slices.DeleteFunc(r.receipts, func(old receipt) bool {
		shared := old.hasTopic(func(topic string) bool { return claims[topic] != nil })
		return shared && old.Generation != got.Generation
	})
	r.receipts = append(r.receipts, got)
}

// noteMember adds the member ID to the receipt for a session's claims.
func (r *roster) noteMember(id string, generation int32, claims map[string][]int32) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for i := range r.receipts {
		if r.receipts[i].matches(generation, claims) {
			r.receipts[i].Member = id
		}
	}
}

// last returns the newest receipts that a member with these topics may have got
// through the named strategy. They all have one generation.
func (r *roster) last(name string, topics []string) (list []receipt) {
	r.mu.Lock()
	defer r.mu.Unlock()

	var newest *receipt
	for i := range slices.Backward(r.receipts) {
		got := &r.receipts[i]

		// A receipt with another topic belongs to a member with another
		// subscription.
		if got.hasTopic(func(topic string) bool { return !slices.Contains(topics, topic) }) {
			continue
		}
		newest = cmp.Or(newest, got)
		if got.Generation == newest.Generation && got.strategy == name {
			list = append(list, *got)
		}
	}

	// The order of arrival varies, and must not change the user data, because
	// that would cause a rebalance.
	first := func(got receipt) strategy.TopicPartition {
		return strategy.TopicPartition{Topic: got.Partitions[0].Topic, Partition: got.Partitions[0].Partitions[0]}
	}
	slices.SortFunc(list, func(a, b receipt) int { return first(a).Compare(first(b)) })
	return list
}

// noteRebalance notes that the coordinator has announced a generation's end. It
// ignores a slow member's report of an earlier generation.
func (r *roster) noteRebalance(generation int32) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.rebalancing = r.rebalancing || generation == r.generation
}

// noteRequest notes that an assignor needs a rebalance.
func (r *roster) noteRequest() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.requested = true
	r.rebalancing = true
}

// noteServed notes a join with new user data, which starts a rebalance. It
// reports whether that rebalance was requested.
func (r *roster) noteServed() (asked bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.asking = r.asking || r.requested
	r.requested = false
	return r.asking
}

// forgetBefore drops the receipts of earlier generations.
func (r *roster) forgetBefore(generation int32) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.receipts = slices.DeleteFunc(r.receipts, func(old receipt) bool { return old.Generation != generation })
}

func (r *roster) state() rosterState {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.rosterState
}
