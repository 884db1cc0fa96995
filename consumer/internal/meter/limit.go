package meter

import (
	"math"
	"time"
)

const (
	unlimited = math.MaxInt
	// limitMemory is the estimator's window, in calls. The estimator samples at
	// most maxSamples calls per update.
	limitMemory, maxSamples = 2000, 200
	// maxError caps a sample's squared error, so that one outlier cannot
	// dominate.
	maxError = 3
	// maxWeight caps a call's weight, which is its number of records.
	maxWeight = 8
	// A candidate limit replaces the current estimate only if it fits clearly
	// better: candidate's error + leastEvidence < betterFit * current error.
	betterFit, leastEvidence = 0.85, 1
	// sharingHandicap multiplies the error of the model in which calls share a
	// resource instead of queueing for it. That model divides durations by the
	// number of calls in flight, which makes any timings look more regular.
	sharingHandicap = 1.15
	// rarely is the fraction of calls that may finish out of order merely
	// because of goroutine scheduling.
	rarely = 0.03
)

// candidates lists the concurrency limits that the estimator tries: 1 to 18,
// and then in steps of about 10%.
var candidates = func() (list []int) {
	for n := 1; n < len(limit{}.ends); n += max(1, n/9) {
		list = append(list, n)
	}
	return list
}()

// A limit estimates a member's slots: the number of handler calls that can make
// progress at once. For each candidate number, it computes each call's service
// time, which excludes waiting. It does so under two models: calls either queue
// for the slots or time-share them. It picks the candidate whose service times
// vary least.
//
// The slices have the same indexes as the [candidates] list. Their last entry
// stands for unlimited concurrency, and for all candidates above the observed
// concurrency.
type limit struct {
	ends  [512]time.Duration // ring buffer of the latest calls' end times
	ended int

	errors     []disciplines // sums of squared errors
	overtaking []ratio       // per candidate, the fraction of calls that ended before a slot was free for them
	samples    int           // calls sampled since the last update
	found      int           // the estimated number of slots; 0 if no limit was detected
	sharing    bool          // calls share the slots, instead of queueing

	calls int  // the most calls in flight since the last update
	peak  peak // the most calls in flight recently
}

// disciplines holds a statistic, such as a mean or an error, computed under two
// assumptions. Index 0 assumes that handler calls queue for a limited resource.
// Index 1 assumes that they time-share the resource.
type disciplines [2]float64

// A serviceTime holds the mean of log(handler time per record) for one
// partition, under each candidate concurrency limit.
type serviceTime struct {
	means   []disciplines
	samples float64
}

// end records the end of a timed call. If the call finished any records, its
// duration may be used as a sample. The calls parameter is the harmonic mean of
// the number of calls in flight during that time.
func (l *limit) end(s *Span, now time.Duration, records int, calls float64) {
	l.calls = max(l.calls, s.others+1)
	if records > 0 && l.samples < maxSamples {
		l.samples++
		l.sample(s, now, records, calls)
	}
	l.ends[l.ended%len(l.ends)] = now
	l.ended++
}

// sample adds a finished call to the errors of every candidate limit.
func (l *limit) sample(span *Span, now time.Duration, records int, calls float64) {
	const keep = 1 - 1.0/limitMemory

	// The call can have queued only under the limits that the other running
	// calls had already reached.
	reached := 0
	for reached < len(candidates) && candidates[reached] <= span.others {
		reached++
	}

	times := &span.account.service
	l.errors = extend(l.errors, reached+1)
	l.overtaking = extend(l.overtaking, reached+1)
	times.means = extend(times.means, len(l.errors))

	// Capping the count turns the means into moving averages. A higher cap
	// would smooth more, but follow a change more slowly.
	times.samples = min(times.samples+1, 20)

	whole := float64(max(1, now-span.began))
	weight := float64(min(records, maxWeight))
	for candidate := range l.errors {
		// Estimate the call's time without waiting, under both models.
		queued, shared := whole, whole
		if candidate < reached {
			service, overtook := l.service(span, now, candidates[candidate])
			queued = max(float64(service), whole/float64(20*(span.others+1)))
			if !span.tied {
				l.overtaking[candidate].add(keep, overtook, 1)
			}
		}
		if candidate < len(l.errors)-1 && calls > float64(candidates[candidate]) {
			shared *= float64(candidates[candidate]) / calls
		}

		// Logarithms make the errors relative, so cheap and costly partitions
		// count alike. A first sample has no mean to deviate from.
		for model, took := range (disciplines{queued, shared}) {
			deviation := math.Log(took/float64(records)) - times.means[candidate][model]
			times.means[candidate][model] += deviation / times.samples
			if times.samples > 1 {
				squared := min(deviation*deviation, maxError)
				l.errors[candidate][model] = l.errors[candidate][model]*keep + squared*weight
			}
		}
	}
}

// extend pads a list to length n with copies of its last entry.
func extend[T any](list []T, n int) []T {
	if len(list) == 0 {
		list = make([]T, 1)
	}
	for len(list) < n {
		list = append(list, list[len(list)-1])
	}
	return list
}

// service estimates how long a call that ends now has run, excluding its time
// in the queue. It assumes that only the given number of calls can run at once.
// The second result is 1 if the call ended before a slot could have been free
// for it.
func (l *limit) service(s *Span, now time.Duration, slots int) (took time.Duration, overtook float64) {
	freeing := s.endedBefore + s.others - slots // index of the call whose end let s start to run
	if freeing >= l.ended {
		overtook = 1
	} else if slots > 1 { // with a concurrency of one, the order of the calls does not matter
		return now - l.ends[max(freeing, l.ended-len(l.ends))%len(l.ends)], 0
	}
	if l.ended == s.endedBefore {
		return now - s.began, overtook
	}
	return min(now-s.began, time.Duration(slots)*(now-l.ends[(l.ended-1)%len(l.ends)])), overtook
}

// update returns the estimated number of slots, or 0 if no limit was detected.
// It also returns the recent peak concurrency.
func (l *limit) update(dt float64, running int) (found, peak int) {
	l.peak.add(dt, float64(max(1, l.calls, running)))
	l.calls = 0
	l.samples = 0
	peak = int(l.peak.value())
	if len(l.errors) == 0 {
		return 0, peak
	}

	keep := fade(dt, 2*fadeTime) // forget even if calls are rare
	for c := range l.errors {
		l.errors[c] = disciplines{keep * l.errors[c][0], keep * l.errors[c][1]}
		l.overtaking[c].add(keep, 0, 0)
	}

	// The last entry stands for no limit. A lower score is a better fit.
	none := len(l.errors) - 1
	best, current := none, none
	scores, sharing := l.scores()
	for c := range none {
		if scores[c] < scores[best] {
			best = c
		}
		if candidates[c] == l.found {
			current = c
		}
	}

	// Only a clearly better fit replaces the estimate, so that noise does not
	// make it flap.
	if scores[best]+leastEvidence < betterFit*scores[current] {
		l.found = 0
		if best != none {
			l.found = candidates[best]
		}
		current = best
	}
	l.sharing = sharing[current]
	return l.found, peak
}

// scores returns each candidate limit's error under the queueing or the
// time-sharing model, whichever fits better. With a long queue, a limit that is
// too high can fit deceptively well, because it sums several calls' times and
// so hides their variance. A candidate is therefore penalised if a lower limit
// also explains the order in which calls finished.
func (l *limit) scores() (scores []float64, sharing []bool) {
	scores = make([]float64, len(l.errors))
	sharing = make([]bool, len(l.errors))
	needed, handicap := 0, 1.0
	for c, errors := range l.errors {
		slots := int(l.peak.value())
		if c < len(scores)-1 {
			slots = candidates[c]
		}
		if needed > 0 {
			handicap = math.Pow(max(1, float64(slots)/float64(needed)), 1.5)
		} else if o := l.overtaking[c]; o.units > 0 && o.value() < rarely {
			needed = slots
		}
		scores[c] = handicap * errors[0]
	}

	// Time-shared calls may end in any order, so they get the same penalty as
	// unlimited concurrency.
	for c, errors := range l.errors {
		if score := sharingHandicap * handicap * errors[1]; score < scores[c] {
			scores[c] = score
			sharing[c] = true
		}
	}
	return scores, sharing
}
