package topics

// A Baseline records a topic as it was when the member subscribed to it. It is
// never changed: a topic that is recreated or subscribed to again gets a new
// one.
type Baseline struct {
	// FirstAdded is the first partition that the member saw appear. It is 0 if
	// the member saw the topic appear.
	FirstAdded int32

	id ID
}

// notCreated is the baseline of all missing topics.
var notCreated = &Baseline{}

func baselineOf(topic Topic) *Baseline { return &Baseline{FirstAdded: topic.Partitions, id: topic.ID} }

// Baseline returns a topic's metadata and its baseline. The baseline is nil if
// the member is not subscribed to the topic, or knows nothing of it yet.
func (w *Watcher) Baseline(name string) (Topic, *Baseline) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.missing[name] {
		return Topic{}, notCreated
	}
	return w.known[name], w.baselines[name]
}

// noteCreatedLocked records that the member saw a topic appear. A topic that
// returns with the same id was never deleted, and keeps its baseline.
func (w *Watcher) noteCreatedLocked(topic Topic) {
	b := w.baselines[topic.Name]
	if b == nil || b.id == (ID{}) || b.id != topic.ID {
		w.baselines[topic.Name] = &Baseline{id: topic.ID}
	}
}
