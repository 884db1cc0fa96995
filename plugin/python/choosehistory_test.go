//go:build python

package python_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"

	"github.com/assignkit/assignkit/strategy"
)

// A history is a group that changes at random.
//
// Go's solver makes room under limits, and Python has none. Two words in the
// group's name avoid that case. With "spare", a member without a limit can read
// everything. With "uniform", all members read all topics, so no move helps.
type history struct {
	random *rand.Rand
	group  *strategy.Group
	fixed  int // the number of leading members that no event touches
}

func newHistory(name string, seed uint64) *history {
	h := &history{random: rand.New(rand.NewPCG(seed, 0)), group: &strategy.Group{Name: name, Generation: 2}}
	var names []string
	for i := range 1 + h.random.IntN(3) {
		topic := strategy.Topic{Name: fmt.Sprint("topic", i), Partitions: 1 + h.random.Int32N(12)}
		if h.random.IntN(4) > 0 {
			for range topic.Partitions {
				topic.Racks = append(topic.Racks, []string{h.rack()})
			}
		}
		h.group.Topics = append(h.group.Topics, topic)
		names = append(names, topic.Name)
	}

	if strings.Contains(name, "spare") {
		h.group.Members = []strategy.Member{{ID: "spare", Topics: names}}
		h.fixed = 1
	}
	for range 1 + h.random.IntN(5) {
		h.join()
	}
	if seed%2 == 0 {
		h.scatter()
	}
	return h
}

// scatter picks owners that ignore the constraints, as another policy may have.
func (h *history) scatter() {
	for _, topic := range h.group.Topics {
		for p := range topic.Partitions {
			m := &h.group.Members[h.random.IntN(len(h.group.Members))]
			m.Owned = append(m.Owned, strategy.TopicPartitions{Topic: topic.Name, Partitions: []int32{p}})
			m.Generation = h.group.Generation - 1
		}
	}
}

func (h *history) rack() string { return fmt.Sprint("rack", h.random.IntN(3)) }

func (h *history) subscription() (topics []string) {
	for _, topic := range h.group.Topics {
		if h.random.IntN(4) > 0 || strings.Contains(h.group.Name, "uniform") {
			topics = append(topics, topic.Name)
		}
	}
	return topics
}

func (h *history) join() *strategy.Member {
	m := strategy.Member{
		ID: fmt.Sprint("m", h.random.Uint32()), Topics: h.subscription(), Generation: strategy.NoGeneration,
		Rack: h.rack(), Capacity: h.random.Int32N(4),
		Labels: map[string]string{"limit": strconv.Itoa(h.random.IntN(9))},
	}
	if h.random.IntN(4) == 0 {
		m.InstanceID = fmt.Sprint("static", h.random.Uint32())
	}
	h.group.Members = append(h.group.Members, m)
	return &h.group.Members[len(h.group.Members)-1]
}

// change applies one event to the group.
func (h *history) change() {
	candidates := len(h.group.Members) - h.fixed
	i := h.fixed + h.random.IntN(candidates)
	m := &h.group.Members[i]

	switch event := h.random.IntN(9); {
	case event < 2 && candidates > 1:
		h.group.Members = slices.Delete(h.group.Members, i, i+1)
	case event < 4:
		m.Draining = !m.Draining
	case event == 4:
		m.Topics = h.subscription()
	case event == 5: // stale or tied claims
		rival := h.join()
		rival.Owned = m.Owned
		rival.Expecting = m.Expecting
		rival.Generation = h.group.Generation - 1 - h.random.Int32N(2)
	default:
		h.join()
	}
}

// apply starts the next round. Some members report what they expect, and some
// are still releasing their partitions.
func (h *history) apply(a *strategy.Assignment) {
	reports := h.random.IntN(2) == 0
	for i := range h.group.Members {
		m := &h.group.Members[i]
		before := m.Owned
		isSlow := reports && h.random.IntN(4) == 0
		m.Owned = slices.Clone(a.Members[m.ID])
		m.Generation = h.group.Generation
		m.Expecting = nil
		m.Releasing = nil

		for _, u := range a.Unassigned {
			one := strategy.TopicPartitions{Topic: u.Topic, Partitions: []int32{u.Partition}}
			had := slices.ContainsFunc(before, func(tp strategy.TopicPartitions) bool {
				return tp.Topic == u.Topic && slices.Contains(tp.Partitions, u.Partition)
			})
			if reports && u.For == m.ID {
				m.Expecting = append(m.Expecting, one)
			}
			if isSlow && had {
				m.Owned = append(m.Owned, one)
				m.Releasing = append(m.Releasing, one)
			}
		}
	}
	h.group.Generation++
}
