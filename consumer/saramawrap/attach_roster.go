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

// A receipt is an assignment that a member of an attachment has got. Its
// partitions are sorted.
type receipt struct {
	protocol.Sibling
	strategy string
	userData []byte
	follows  bool // another process has run the assignor, as far as this one knows
}

func newReceipt(name string, a *sarama.ConsumerGroupMemberAssignment, generation int32) receipt {
	sibling := protocol.Sibling{Generation: generation, Partitions: partitionlist.FromMap(a.Topics)}
	return receipt{Sibling: sibling, strategy: name, userData: a.UserData}
}

// is reports whether these claims are the receipt's. A partition has one owner
// in a generation, so the first one decides.
func (r *receipt) is(generation int32, claims map[string][]int32) bool {
	if r.Generation != generation || len(r.Partitions) == 0 {
		return false
	}
	first := r.Partitions[0]
	return slices.Contains(claims[first.Topic], first.Partitions[0])
}

func (r *receipt) topics() (names []string) {
	for _, t := range r.Partitions {
		names = append(names, t.Topic)
	}
	return names
}

// A roster follows the members of an attachment. Sarama names no member when it
// calls a strategy, so the roster tells them apart by their topics. The zero
// value is ready to use. It is safe for concurrent use.
type roster struct {
	mu         sync.Mutex
	receipts   []receipt // those with partitions, oldest first
	generation int32     // of the latest assignment
	assigned   int       // counts the assignments
	unsure     bool      // the only assignment so far is a follower's
	ending     bool      // the generation is ending, or is meant to
	requested  bool      // an assignor waits for a join with new user data
	asking     bool      // joins have served such a request since the last assignment
}

// noteAssignment adds a receipt in place of the earlier ones for its topics.
func (r *roster) noteAssignment(got receipt) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.assigned++
	r.unsure = r.assigned == 1 && got.follows
	if got.Generation != r.generation {
		r.generation = got.Generation
		r.ending = r.requested
		r.asking = false
	}
	if len(got.Partitions) == 0 {
		return
	}

	claims := partitionlist.ToMap(got.Partitions)
	if slices.ContainsFunc(r.receipts, func(old receipt) bool { return old.is(got.Generation, claims) }) {
		return // a follower has joined the same generation again
	}
	r.receipts = slices.DeleteFunc(r.receipts, func(old receipt) bool {
		shared := slices.ContainsFunc(old.topics(), func(topic string) bool { return claims[topic] != nil })
		return shared && old.Generation != got.Generation
	})
	r.receipts = append(r.receipts, got)
}

// noteMember adds the member id to a receipt.
func (r *roster) noteMember(id string, generation int32, claims map[string][]int32) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for i := range r.receipts {
		if r.receipts[i].is(generation, claims) {
			r.receipts[i].Member = id
		}
	}
}

// last returns the newest receipts that a member with these topics may have
// got through a strategy. Their order does not depend on that of their arrival.
func (r *roster) last(name string, topics []string) (list []receipt) {
	r.mu.Lock()
	defer r.mu.Unlock()

	var newest *receipt
	for i := range slices.Backward(r.receipts) {
		got := &r.receipts[i]
		if slices.ContainsFunc(got.topics(), func(topic string) bool { return !slices.Contains(topics, topic) }) {
			continue
		}
		newest = cmp.Or(newest, got)
		if got.Generation == newest.Generation && got.strategy == name {
			list = append(list, *got)
		}
	}

	first := func(got receipt) strategy.TopicPartition {
		return strategy.TopicPartition{Topic: got.Partitions[0].Topic, Partition: got.Partitions[0].Partitions[0]}
	}
	slices.SortFunc(list, func(a, b receipt) int { return first(a).Compare(first(b)) })
	return list
}

// noteRebalance notes that the coordinator has announced a generation's end.
func (r *roster) noteRebalance(generation int32) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.ending = r.ending || generation == r.generation
}

// noteRequest notes that an assignor needs a rebalance.
func (r *roster) noteRequest() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.requested = true
	r.ending = true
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

// A standing is what a roster knows of the group at one moment.
type standing struct {
	assigned                  int
	unsure, ending, requested bool
}

func (r *roster) standing() standing {
	r.mu.Lock()
	defer r.mu.Unlock()
	return standing{assigned: r.assigned, unsure: r.unsure, ending: r.ending, requested: r.requested}
}
