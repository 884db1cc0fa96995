package fetch

import (
	"sort"
	"time"
)

// A timeline maps fetched offsets to their timestamps. It is built from the
// headers of record batches, so it costs nothing for each record.
type timeline []mark

// A mark gives the timestamp of the records from an offset up to the next mark.
type mark struct{ offset, millis int64 }

const (
	// markMillis is how much a batch's timestamp must differ to get its own mark.
	markMillis = 1000
	// mostPastMarks limits the marks of records that the reader has taken. With
	// parallel handlers, some of those records may still wait.
	mostPastMarks = 32
)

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

// thin drops every second mark below an offset, if there are too many of those.
func (t timeline) thin(offset int64) timeline {
	past := t.before(offset)
	if past <= mostPastMarks {
		return t
	}
	kept := make(timeline, 0, len(t))
	for i, m := range t {
		if i%2 == 0 || i >= past-1 {
			kept = append(kept, m)
		}
	}
	return kept
}

// TimeAt returns the timestamp of the first record at or after an offset, to about
// a second. It is zero if that record is not fetched yet, or has no timestamp.
// TimeAt forgets the times of earlier records.
func (p *Partition) TimeAt(offset int64) time.Time {
	p.fetcher.mu.Lock()
	defer p.fetcher.mu.Unlock()
	p.timeline = p.timeline[max(0, p.timeline.before(offset+1)-1):]
	if offset < 0 || offset >= p.next.Offset || len(p.timeline) == 0 || p.timeline[0].millis < 0 {
		return time.Time{}
	}
	return time.UnixMilli(p.timeline[0].millis)
}
