package dropin

import "time"

// failureLifetime is how long a failure is reported unless it is repeated. A
// handler that marks no offsets gives no other sign of its recovery.
const failureLifetime = time.Minute

// A failure is an error that ConsumeClaim has returned.
type failure struct {
	err    error
	at     time.Time
	marked int64 // the marked offset at that time
}

// noteFailure records an error of ConsumeClaim for [Dispatcher.Failure].
func (f *feed) noteFailure(err error) {
	f.failure.Store(&failure{err: err, at: time.Now(), marked: f.marked().Offset})
}

// Failure returns the latest error of the partition's ConsumeClaim. It returns
// nil once the handler has marked a later offset, or after failureLifetime.
func (d *Dispatcher) Failure() error {
	f := d.sessions.feedOf(d.worker.At)
	if f == nil {
		return nil
	}
	last := f.failure.Load()
	if last == nil || f.marked().Offset > last.marked || time.Since(last.at) > failureLifetime {
		return nil
	}
	return last.err
}
