package meter

import (
	"math"
	"time"
)

const (
	unlimited = math.MaxInt
	// limitMemory is the estimator's window, in calls. It samples at most
	// maxSamples calls per update.
	limitMemory, maxSamples = 2000, 200
	// maxError caps a sample's squared error, so that one outlier cannot
	// dominate.
	maxError = 3
	// maxWeight caps a call's weight, which is its number of records.
	maxWeight = 8
	// A candidate replaces the current estimate if its error plus leastEvidence
	// is less than betterFit times the current estimate's error.
	betterFit, leastEvidence = 0.85, 1
	// sharingHandicap penalises the time-sharing model, because dividing by the
	// calls in flight makes any timings look more regular.
	sharingHandicap = 1.15
	// rarely is the share of out-of-order calls that scheduling races can
	// explain.
	rarely = 0.03
	// peakMemory is how long the peak concurrency is remembered, in seconds.
	peakMemory = 600
)

// candidates lists the concurrency limits that the estimator tries: 1 to 18,
// and then in steps of about 10%.
var candidates = func() (list []int) {
	for n := 1; n < len(limit{}.ends); n += max(1, n/9) {
		list = append(list, n)
	}
	return list
}()

// A limit estimates how many handler calls a member can serve at once, its
// number of slots. For each candidate number, it computes each call's service
// time under two models: calls queue for the slots, or time-share them. It
// picks the candidate whose service times vary least.
//
// The slices are indexed like candidates. Their last entry stands for unlimited
// concurrency, and for all candidates above the observed concurrency.
type limit struct {
	ends  [512]time.Duration // ring buffer of the latest calls' end times
	ended int

	errors     []disciplines // sums of squared errors
	overtaking []ratio       // the share of calls that ended too early to have queued
	samples    int           // calls sampled since the last update
	found      int           // the estimated number of slots; 0 if no limit was detected
	sharing    bool          // calls share the slots, instead of queueing

	peak, newPeak int // the highest concurrency seen recently, and since peakAt
	peakAt        time.Duration
}

// disciplines holds one value for the queueing model and one for the
// time-sharing model.
type disciplines [2]float64

// A serviceTime is a partition's mean logarithm of the time per record.
type serviceTime struct {
	means   []disciplines
	samples float64
}

// end records the end of a span, and samples the span if it finished any
// records. The parameter calls is the harmonic mean of the number of calls in
// flight during the span.
func (l *limit) end(s *Span, now time.Duration, records int, calls float64) {
	if l.newPeak = max(l.newPeak, s.others+1); records > 0 && l.samples < maxSamples {
		l.samples++
		l.sample(s, now, records, calls)
	}
	l.ends[l.ended%len(l.ends)] = now
	l.ended++
}

func (l *limit) sample(s *Span, now time.Duration, records int, calls float64) {
	const keep = 1 - 1.0/limitMemory
	reached := 0
	for reached < len(candidates) && candidates[reached] <= s.others {
		reached++
	}
	t := &s.account.service
	l.errors, l.overtaking = extend(l.errors, reached+1), extend(l.overtaking, reached+1)
	t.means, t.samples = extend(t.means, len(l.errors)), min(t.samples+1, 20)
	whole, weight := float64(max(1, now-s.began)), float64(min(records, maxWeight))
	for c := range l.errors {
		queued, shared := whole, whole
		if c < reached {
			service, overtook := l.service(s, now, candidates[c])
			queued = max(float64(service), whole/float64(20*(s.others+1)))
			if !s.tied {
				l.overtaking[c].add(keep, overtook, 1)
			}
		}
		if c < len(l.errors)-1 && calls > float64(candidates[c]) {
			shared *= float64(candidates[c]) / calls
		}
		for k, took := range (disciplines{queued, shared}) {
			d := math.Log(took/float64(records)) - t.means[c][k]
			if t.means[c][k] += d / t.samples; t.samples > 1 {
				l.errors[c][k] = l.errors[c][k]*keep + min(d*d, maxError)*weight
			}
		}
	}
}

// extend repeats the last entry until there are n.
func extend[T any](list []T, n int) []T {
	if len(list) == 0 {
		list = make([]T, 1)
	}
	for len(list) < n {
		list = append(list, list[len(list)-1])
	}
	return list
}

// service returns the service time of a span that ends now, assuming that it
// queued for the given number of slots. The result overtook is 1 if the span
// ended too early to have queued.
func (l *limit) service(s *Span, now time.Duration, slots int) (took time.Duration, overtook float64) {
	freeing := s.endedBefore + s.others - slots // the call that freed a slot for s
	if freeing >= l.ended {
		overtook = 1
	} else if slots > 1 { // with one slot, the order does not matter
		return now - l.ends[max(freeing, l.ended-len(l.ends))%len(l.ends)], 0
	}
	if l.ended == s.endedBefore {
		return now - s.began, overtook
	}
	return min(now-s.began, time.Duration(slots)*(now-l.ends[(l.ended-1)%len(l.ends)])), overtook
}

// update returns the estimated number of slots, or 0 if no limit was detected.
// It also returns the recent peak concurrency.
func (l *limit) update(now time.Duration, running int) (found, peak int) {
	l.samples, l.newPeak = 0, max(l.newPeak, running)
	if l.peak = max(1, l.peak, l.newPeak); now-l.peakAt > peakMemory*time.Second {
		l.peak, l.newPeak, l.peakAt = max(1, l.newPeak), 0, now
	}
	if len(l.errors) == 0 {
		return 0, l.peak
	}
	none := len(l.errors) - 1
	best, last := none, none
	scores, sharing := l.scores()
	for c := range none {
		if scores[c] < scores[best] {
			best = c
		}
		if candidates[c] == l.found {
			last = c
		}
	}
	if scores[best]+leastEvidence < betterFit*scores[last] {
		if l.found = 0; best != none {
			l.found = candidates[best]
		}
		last = best
	}
	l.sharing = sharing[last]
	return l.found, l.peak
}

// scores returns each candidate's error under the better of the two models.
// With a long queue, an overestimate of the slots sums several service times,
// which looks more regular. So candidates are penalised for having more slots
// than the completion order requires.
func (l *limit) scores() (scores []float64, sharing []bool) {
	scores, sharing = make([]float64, len(l.errors)), make([]bool, len(l.errors))
	needed, handicap := 0, 1.0
	for c, errors := range l.errors {
		slots := l.peak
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
	for c, errors := range l.errors { // time-shared calls end in any order, as unlimited calls do
		if score := sharingHandicap * handicap * errors[1]; score < scores[c] {
			scores[c], sharing[c] = score, true
		}
	}
	return scores, sharing
}
