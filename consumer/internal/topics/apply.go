package topics

import (
	"errors"
	"maps"
	"slices"
	"time"
)

// retention is how long a topic stays cached after it was last requested.
const retention = time.Minute

// Subscribe replaces the subscription.
func (w *Watcher) Subscribe(s *Subscription) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !s.pattern.equals(w.subscription.pattern) {
		w.earlier = nil
		if w.listed && s.pattern != nil {
			w.earlier = w.subscription.pattern
		}
		w.listed = false
	}

	w.subscription = s
	w.reported = nil
	w.matchDenied = false
	clear(w.matched)
	for name, topic := range w.known {
		if !s.has(name) && s.pattern.matches(name, topic.internal) {
			w.matched[name] = true
			if _, ok := w.baselines[name]; !ok {
				w.baselines[name] = baselineOf(topic)
			}
		}
	}

	maps.DeleteFunc(w.created, func(name string, _ bool) bool { return !w.matched[name] })
	maps.DeleteFunc(w.missing, func(name string, _ bool) bool { return !s.has(name) })
	for name := range w.baselines {
		if !w.isSubscribed(name) {
			w.unsubscribe(name)
		}
	}
}

// Subscribed returns the topics that are subscribed to by name, even if they do
// not exist. It also returns the existing topics that match the pattern.
func (w *Watcher) Subscribed() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.subscribedLocked()
}

func (w *Watcher) subscribedLocked() []string {
	return sortedSet(slices.AppendSeq(slices.Clone(w.subscription.Names), maps.Keys(w.matched)))
}

// A View holds the topic state that the group protocol needs. Its lists are
// sorted.
type View struct {
	Denied     []string // subscribed topics that the user may not describe
	Subscribed []string
	Deleted    []string // topics that matched the pattern and were deleted since the previous View call
	Matched    []string // subscribed topics that only the pattern selects
	Created    []string // topics in Matched that were created after the member subscribed to the pattern
	// the pattern to send to the broker; "" if the broker could match different
	// topics than the client
	Regex string
	// Selector identifies the subscription, if it has a pattern and Matched has
	// every topic that matched at the last listing. Otherwise it is 0.
	Selector uint64
	Known    []Topic
}

// View returns the current view. It reports each deletion only once.
func (w *Watcher) View() View {
	w.mu.Lock()
	defer w.mu.Unlock()
	v := View{Subscribed: w.subscribedLocked(), Deleted: slices.Sorted(maps.Keys(w.deleted))}
	v.Matched = slices.Sorted(maps.Keys(w.matched))
	v.Created = slices.Sorted(maps.Keys(w.created))

	if p := w.subscription.pattern; p != nil && !w.matchDenied {
		v.Regex = p.regex
		if w.listed {
			v.Selector = w.subscription.digest()
		}
	}

	clear(w.deleted)
	for _, name := range v.Subscribed {
		if errors.Is(w.unavailable[name], ErrUnauthorized) {
			v.Denied = append(v.Denied, name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(w.known)) {
		v.Known = append(v.Known, w.known[name])
	}
	return v
}

// Problems returns an error for each named topic that is missing, or whose
// partitions are unknown because its metadata is unavailable.
func (w *Watcher) Problems() (errs []error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(w.unavailable)) {
		if _, known := w.known[name]; !known && w.subscription.has(name) {
			errs = append(errs, unavailableError(name, w.unavailable[name]))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(w.missing)) {
		errs = append(errs, missingError(name))
	}
	return errs
}

// apply updates the cache, and reports whether to refresh again soon. If
// complete is true, latest has all topics that match the pattern. apply takes
// w.mu, which the callers of all later methods in this file must hold.
func (w *Watcher) apply(latest snapshot, complete bool) (again bool) {
	w.mu.Lock()
	defer w.mu.Unlock()

	if latest.nodes != nil {
		w.nodes = latest.nodes
	}

	now := time.Now()
	for _, name := range latest.names {
		w.refreshed[name] = now
		topic, found := latest.found[name]
		_, denied := slices.BinarySearch(latest.denied, name)

		// Stale or failed metadata leaves the cached topic as it is, and the
		// topic is requested again soon.
		unsure := true
		switch {
		case found && w.isStale(topic):
		case latest.failed[name] != nil:
			if _, known := w.known[name]; !known && w.subscription.has(name) {
				w.setUnavailable(name, latest.failed[name])
			}
		case found:
			w.applyFound(topic)
			unsure = false
		case denied:
			unsure = w.applyDenied(name)
		default:
			unsure = w.applyAbsent(name, &latest)
		}

		delete(w.unsure, name)
		if unsure {
			w.unsure[name] = true
		}
	}

	if complete {
		w.listed = true
		w.reportMatches()
	}
	w.evict(now)
	return len(w.unsure) > 0
}

func (w *Watcher) isSubscribed(name string) bool { return w.matched[name] || w.subscription.has(name) }

// isStale reports whether topic has fewer partitions than the cached topic with
// the same id. Topics never shrink, so such metadata is stale.
func (w *Watcher) isStale(topic Topic) bool {
	was := w.known[topic.Name]
	return topic.ID != (ID{}) && topic.ID == was.ID && topic.Partitions < was.Partitions
}

// applyFound caches a topic that exists, and notes whether a subscribed one was
// created or recreated.
func (w *Watcher) applyFound(topic Topic) {
	name := topic.Name
	was := w.known[name]
	named := w.subscription.has(name)
	wasUnavailable := named && w.unavailable[name] != nil // it may have existed

	delete(w.absent, name)
	delete(w.unavailable, name)
	w.keepIDLocked(&topic)
	w.known[name] = topic

	if !named {
		if !w.subscription.pattern.matches(name, topic.internal) {
			return
		}
		w.matched[name] = true
		delete(w.deleted, name)
	}

	// The baseline records which partitions were added after the member
	// subscribed. In a topic that was created since, all of them were.
	switch {
	case w.missing[name]:
		delete(w.missing, name)
		w.noteCreatedLocked(topic)
		w.opts.Found(name, topic.Partitions)
	case topic.replaces(&was):
		w.noteCreatedLocked(topic)
		w.opts.Recreated(name, topic.Partitions)
	case w.baselines[name] != nil: // the topic was seen before
	case !wasUnavailable && w.wasUnlisted(topic):
		w.noteCreatedLocked(topic)
		if !named {
			w.created[name] = true
		}
	default:
		w.baselines[name] = baselineOf(topic)
	}
}

// wasUnlisted reports whether the last listing would have found a topic, had it
// existed.
func (w *Watcher) wasUnlisted(topic Topic) bool {
	if w.listed {
		return w.subscription.pattern.matches(topic.Name, topic.internal)
	}
	return w.earlier.matches(topic.Name, topic.internal)
}

// applyDenied handles a topic that the user may not describe. It unsubscribes
// from the topic if only the pattern selects it. A topic subscribed to by name
// stays, because its ACL may be restored.
func (w *Watcher) applyDenied(name string) (unsure bool) {
	if w.isSubscribed(name) {
		w.setUnavailable(name, ErrUnauthorized)
	}

	if w.matched[name] {
		w.unsubscribe(name)
		w.matchDenied = true
		return false
	}
	return true
}

func (w *Watcher) applyAbsent(name string, s *snapshot) (unsure bool) {
	delete(w.unavailable, name)
	if _, known := w.known[name]; known {
		if !w.noteAbsentLocked(name, s, w.opts.Interval) {
			return true
		}
		delete(w.known, name)
		delete(w.absent, name)
	}

	if w.matched[name] {
		w.unsubscribe(name)
		w.deleted[name] = true
	}

	if !w.subscription.has(name) {
		return false
	}
	if !w.missing[name] {
		w.missing[name] = true
		w.opts.Missing(name)
	}
	return true
}

// setUnavailable records a topic's error, and reports only the first of
// consecutive errors.
func (w *Watcher) setUnavailable(name string, err error) {
	if w.unavailable[name] == nil {
		w.opts.Unavailable(name, err)
	}
	w.unavailable[name] = err
}

func (w *Watcher) unsubscribe(name string) {
	delete(w.matched, name)
	delete(w.created, name)
	delete(w.baselines, name)
	delete(w.absent, name)
	delete(w.unavailable, name)
}

// evict keeps the cache from growing with every topic that ever existed.
func (w *Watcher) evict(now time.Time) {
	for name, at := range w.refreshed {
		if now.Sub(at) > retention && !w.isSubscribed(name) {
			delete(w.refreshed, name)
			delete(w.known, name)
			delete(w.absent, name)
			delete(w.unsure, name)
		}
	}
}

// reportMatches reports the pattern's topics if they have changed.
func (w *Watcher) reportMatches() {
	names := slices.AppendSeq([]string{}, maps.Keys(w.matched))
	slices.Sort(names)
	if w.reported != nil && slices.Equal(names, w.reported) {
		return
	}
	w.opts.Matched(names, without(names, w.reported), without(w.reported, names))
	w.reported = names
}

// without returns the elements of list that are not in the second argument,
// which must be sorted.
func without(list, other []string) (rest []string) {
	for _, name := range list {
		if _, ok := slices.BinarySearch(other, name); !ok {
			rest = append(rest, name)
		}
	}
	return rest
}
