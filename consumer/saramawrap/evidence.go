package saramawrap

import "sync"

// A sign says how a program has shown that it resumes in a topic. A program
// that shows none wants only new records after each restart.
type sign int

const (
	noSign  sign = iota
	resumes      // its handler has failed, or the group has offsets
	marks        // its handler marks offsets
)

// evidence holds what a group's sessions have learnt about their topics. The
// zero value is ready to use. It is safe for concurrent use.
type evidence struct {
	mu     sync.Mutex
	signs  map[string]sign
	counts map[string]int // of partitions, when a session first had the topic
}

func (e *evidence) note(topic string, s sign) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.signs == nil {
		e.signs = map[string]sign{}
	}
	e.signs[topic] = max(e.signs[topic], s)
}

func (e *evidence) signOf(topic string) sign {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.signs[topic]
}

// firstAdded notes a topic's count of partitions, and returns the first
// partition that the member has seen appear.
func (e *evidence) firstAdded(topic string, count int) int32 {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.counts == nil {
		e.counts = map[string]int{}
	}
	if _, known := e.counts[topic]; !known {
		e.counts[topic] = count
	}
	return int32(e.counts[topic])
}
