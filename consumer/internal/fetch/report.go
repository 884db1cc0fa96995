package fetch

import (
	"log/slog"
	"time"

	"github.com/assignkit/assignkit/internal/loglimit"
	"github.com/assignkit/assignkit/strategy"
)

// A Report is an event that the fetcher passes to [Config.Report]. The types
// below implement it.
type Report interface{ report() }

// An OutOfRangeReport says that the offset to read, Wanted, was not in the log.
// Wanted is below Start if records were deleted. It is above End if the log was
// truncated or never reached that offset.
type OutOfRangeReport struct {
	Partition  strategy.TopicPartition
	Wanted     int64
	Start, End int64 // the log's start and end offsets
	Next       int64 // the offset at which reading resumes; -1 if reading stops
}

// A Truncated reports a log truncation. The log has lost the records from
// offset Diverged up to offset Wanted, which was the next offset to read.
type Truncated struct {
	Partition        strategy.TopicPartition
	Wanted, Diverged int64
	Next             int64 // the offset at which reading resumes; -1 if reading stops
}

// A Throttled reports that a broker delays the next fetch to enforce a quota.
type Throttled struct {
	Broker int32
	Addr   string
	For    time.Duration
}

// A Trouble reports that a partition cannot be read. A nil Err means that the
// partition has recovered. If several transient errors occur in a row, only the
// first is reported. A permanent error is a [*PartitionError], and is always
// reported.
type Trouble struct {
	Partition strategy.TopicPartition
	Err       error
}

// A LeaderMoved reports that a partition has a new leader.
type LeaderMoved struct {
	Partition strategy.TopicPartition
	From, To  int32
	Epoch     int32 // the new leader epoch; -1 if unknown
}

// A BrokerTrouble reports that a broker is unreachable. A nil Err means that
// the broker has recovered. Only the first error is reported.
type BrokerTrouble struct {
	Broker int32
	Addr   string
	Err    error
}

func (OutOfRangeReport) report() {}
func (Truncated) report()        {}
func (Throttled) report()        {}
func (Trouble) report()          {}
func (LeaderMoved) report()      {}
func (BrokerTrouble) report()    {}

// report queues a report for delivery. The caller must hold f.mu. It drops
// reports after Close, as cancelled requests would look like failures.
func (f *Fetcher) report(r Report) {
	if f.closed {
		return
	}
	f.reports = append(f.reports, r)
	f.reported.Notify()
}

// reporter delivers reports until the fetcher is closed and the queue is empty.
// It calls Config.Report without the mutex, so that a slow callback holds up no
// fetch.
func (f *Fetcher) reporter() {
	var limit loglimit.Limit // a broker may fail and recover with each request
	for ended := false; !ended; {
		select {
		case <-f.ended.Done():
			ended = true
		case <-f.reported:
		}

		f.mu.Lock()
		reports := f.reports
		f.reports = nil
		f.mu.Unlock()

		for _, r := range reports {
			log(f.cfg.Logger, &limit, r)
			if f.cfg.Report != nil {
				f.cfg.Report(r)
			}
		}
	}
}

// log logs a [BrokerTrouble] report, within a rate limit. The fetcher's user
// logs all other kinds of report.
func log(l *slog.Logger, limit *loglimit.Limit, report Report) {
	r, ok := report.(BrokerTrouble)
	if !ok {
		return
	}

	l = l.With("broker", r.Broker)
	if r.Addr != "" { // the address may be unknown after a rebootstrap
		l = l.With("addr", r.Addr)
	}

	switch omitted, ok := limit.Allow(); {
	case !ok:
	case r.Err == nil:
		l.With(omitted...).Info("broker fetch recovered")
	default:
		l.With(omitted...).Warn("broker fetch failed", "error", r.Err)
	}
}
