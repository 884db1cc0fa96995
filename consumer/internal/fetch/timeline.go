package fetch

import (
	"sort"
	"time"
)

// A timeline maps fetched offsets to their timestamps. It is built from the
// headers of record batches, so it costs nothing for each record.
type timeline []mark

// A mark gives the timestamps of the records from an offset up to the next
// mark. They lie between millis and millis+span.
type mark struct{ offset, millis, span int64 }

const (
	// markMillis is how much a batch's timestamp must differ to get its own
	// mark.
	markMillis = 1000
	// The reader may have taken records that still wait, so their marks are
	// merged and not dropped. A merged mark spans at most its age divided by
	// agePerSpan. The marks thus grow with the logarithm of the oldest age.
	agePerSpan = 12
	// thinEvery is how many marks the reader takes between two merges.
	thinEvery = 32
	// mostPastMarks limits those marks even if timestamps jump back and forth.
	mostPastMarks = 512
)

// add appends a mark, unless its timestamp is close to that of the last one.
func (t timeline) add(m mark) timeline {
	n := len(t)
	if n > 0 && max(m.millis-t[n-1].millis, t[n-1].millis-m.millis) < markMillis {
		return t
	}
	return append(t, m)
}

// before returns the number of marks below an offset.
func (t timeline) before(offset int64) int {
	return sort.Search(len(t), func(i int) bool { return t[i].offset >= offset })
}

// thinTimeline merges the marks below the reader's offset, so that the timeline
// stays small even if nobody calls TimeAt. It does so only every thinEvery
// marks, as a merge visits them all. The caller must hold the mutex.
func (p *Partition) thinTimeline(offset int64) {
	// p.thinned is the reader's offset at the last merge.
	n := p.timeline.before(offset)
	if n-p.timeline.before(p.thinned) <= thinEvery {
		return
	}

	now := time.Now().UnixMilli()
	past := p.timeline[:n-1].merge(now, 0) // add may still extend the last one
	// Timestamps that jump back and forth do not merge by age, so allow ever
	// wider marks. The loop ends at the latest when span overflows.
	for span := int64(markMillis); len(past) > mostPastMarks && span > 0; span *= 2 {
		past = past.merge(now, span)
	}

	p.timeline = append(past, p.timeline[n-1:]...)
	p.thinned = offset
}

// merge joins neighbouring marks in place. A joined mark spans at most
// leastSpan or its age divided by agePerSpan, which bounds the error of TimeAt.
// It keeps the earliest timestamp, so a record never seems younger for it. t
// must not be empty.
func (t timeline) merge(now, leastSpan int64) timeline {
	kept := t[:1]
	for _, m := range t[1:] {
		last := &kept[len(kept)-1]
		from := min(last.millis, m.millis)
		to := max(last.millis+last.span, m.millis+m.span)
		if to-from <= max(leastSpan, (now-to)/agePerSpan) {
			last.millis, last.span = from, to-from
		} else {
			kept = append(kept, m)
		}
	}
	return kept
}

// TimeAt returns the timestamp of the first record at or after an offset. It
// may be early by a second, and a twelfth of the record's age. It is zero if
// that record is not fetched yet, or has no timestamp. TimeAt forgets the times
// of earlier records.
func (p *Partition) TimeAt(offset int64) time.Time {
	p.fetcher.mu.Lock()
	defer p.fetcher.mu.Unlock()
	p.timeline = p.timeline[max(0, p.timeline.before(offset+1)-1):]
	if offset < 0 || offset >= p.next.Offset || len(p.timeline) == 0 || p.timeline[0].millis < 0 {
		return time.Time{}
	}
	return time.UnixMilli(p.timeline[0].millis)
}
