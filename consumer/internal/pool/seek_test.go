package pool

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/assignkit/assignkit/consumer/internal/shutdown"
	"github.com/assignkit/assignkit/internal/testkit/tune"
)

func by(record, to int64) Seek {
	return Seek{Offset: to, ByRecord: true, Record: record, Later: func() {}}
}

// Records 0 to 3 are in flight, and 4 and 5 wait for the key of 3. The result is
// that of the last seek.
func TestSeek(t *testing.T) {
	kept, reposition := SeekResult{Kept: true}, SeekResult{Reposition: true}
	for name, test := range map[string]struct {
		seeks   []Seek
		want    SeekResult
		skipped []int64
	}{
		"to its own record":       {[]Seek{by(1, 1)}, SeekResult{}, nil},
		"ahead":                   {[]Seek{by(1, 3)}, SeekResult{Skipped: 2}, []int64{1, 2}},
		"to the end":              {[]Seek{by(3, 6)}, SeekResult{Skipped: 3}, []int64{3, 4, 5}},
		"past the end":            {[]Seek{by(1, 7)}, kept, nil},
		"back":                    {[]Seek{by(2, 1)}, kept, nil},
		"by the first record":     {[]Seek{by(0, 7)}, reposition, nil},
		"after an earlier one's":  {[]Seek{by(1, 7), by(2, 4)}, SeekResult{}, nil},
		"twice":                   {[]Seek{by(1, 7), by(1, 3)}, kept, nil},
		"by a skipped record":     {[]Seek{by(0, 2), by(1, 5)}, SeekResult{Ignored: true}, []int64{0, 1}},
		"into a later one's skip": {[]Seek{by(1, 4), by(0, 2)}, reposition, []int64{1, 2, 3}},
		"to a later one's target": {[]Seek{by(1, 3), by(0, 3)}, SeekResult{Skipped: 1}, []int64{0, 1, 2}},
		"to a later seeker":       {[]Seek{by(1, 3), by(0, 1)}, SeekResult{Skipped: 1}, []int64{0, 1, 2}},
		"into its own skip":       {[]Seek{by(1, 3), by(1, 2)}, kept, []int64{1, 2}},
		"undoing its own skip":    {[]Seek{by(1, 2), by(1, 1)}, kept, []int64{1}},
		"while pending":           {[]Seek{{Offset: 3, ByRecord: true, Record: 1, Pending: true}}, SeekResult{}, nil},
		"a postponed one stays":   {[]Seek{by(1, 7), by(0, 1), by(2, 4)}, SeekResult{}, []int64{0}},
		"into an older skip":      {[]Seek{by(0, 2), by(2, 3), by(0, 1)}, reposition, []int64{0, 1, 2}},

		"outside, to a seeker":   {[]Seek{by(1, 7), {Offset: 1}}, kept, nil},
		"outside, to a call":     {[]Seek{{Offset: 2}}, kept, nil},
		"outside, to the first":  {[]Seek{{Offset: 0}}, reposition, nil},
		"outside, to a waiter":   {[]Seek{{Offset: 4}}, SeekResult{Skipped: 4}, []int64{0, 1, 2, 3}},
		"outside, past the end":  {[]Seek{{Offset: 9}}, SeekResult{Reposition: true, Skipped: 6}, nil},
		"outside, after pending": {[]Seek{{Offset: 1, Pending: true}}, kept, nil},
		"outside, as pending":    {[]Seek{{Offset: 0, Pending: true}}, reposition, nil},
	} {
		t.Run(name, func(t *testing.T) {
			tune.Bubble(t, func(t *testing.T) {
				r := newRig(t, New(4, plenty))
				r.add("...aaa")
				var got SeekResult
				for _, s := range test.seeks {
					got = r.Seek(s)
				}
				equal(t, "result", got, test.want)
				r.expect(&r.finished, test.skipped...)
			})
		})
	}
}

func TestPostponedSeekWaitsForEarlierRecords(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		r, done := newRig(t, New(4, plenty)), make(chan bool, 2)
		r.handle = func(offset int64, c *Call) error {
			if offset == 1 {
				r.Seek(Seek{Offset: 9, Later: func() { done <- true }})
			} else {
				c.Defer()
			}
			return nil
		}
		r.add("...")
		time.Sleep(time.Second)
		r.expect(&r.called, 0, 1)
		equal(t, "seeks", len(done), 0)
		r.ack(0, nil)
		equal(t, "seeks", len(done), 1)
		r.expect(&r.finished, 0)
	})
}

func TestSeekLimitsTheWaitForAnAcknowledgement(t *testing.T) {
	for to, limit := range []time.Duration{ackTimeout + repeatAfter, shutdown.Grace} {
		tune.Bubble(t, func(t *testing.T) {
			r := newRig(t, New(4, plenty))
			r.add("aa")
			r.Seek(by(0, 0))
			r.Seek(by(0, int64(to)))
			time.Sleep(limit - 1)
			r.expect(&r.called, 0)
			time.Sleep(time.Nanosecond)
			r.expect(&r.called, int64(to))
		})
	}
}

func TestOperatorSkipsTheOnlyBlocker(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		r := newRig(t, New(4, plenty))
		results := r.hang()
		r.add(".")
		results <- errHandler
		synctest.Wait()
		r.add(".")
		equal(t, "result", r.Seek(Seek{Offset: 1}), SeekResult{Skipped: 1})
		time.Sleep(time.Minute)
		r.expect(&r.called, 0, 1)
	})
}

func TestSeekToAFailedRecordRetriesItAtOnce(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		r := newRig(t, New(4, plenty))
		r.add("..")
		r.ack(1, errHandler)
		equal(t, "result", r.Seek(Seek{Offset: 1}), SeekResult{Kept: true})
		time.Sleep(time.Millisecond)
		r.expect(&r.called, 0, 1, 1)
	})
}

// The skipped record stays in the queue while its acknowledgement may still come.
func TestSinkSeeksToItsRecordAfterASkippedOne(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		r := newRig(t, New(4, plenty))
		r.add("..")
		r.Seek(by(0, 1))
		r.Seek(Seek{Offset: 1})
		r.ack(1, nil)
		time.Sleep(time.Minute)
		r.expect(&r.called, 0, 1, 1)
		r.expect(&r.finished, 0)
	})
}
