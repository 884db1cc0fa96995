package plugin

import (
	"time"

	"github.com/assignkit/assignkit/plugin/internal/supervisor"
)

// Stats holds a plugin's state and counters. The state is that of the latest
// version. The counters include an earlier one that a member keeps.
type Stats struct {
	Plugin  string
	Version string // the version of the latest process; "" before the first start
	Running bool   // a process is running
	Starts  int64  // processes that became ready
	Answers int64  // calls that got a response, including error responses
	// Failures counts crashes, timeouts, invalid or oversized responses, and
	// failed starts.
	Failures        int64
	Causes          Causes // Failures, split by cause
	LastFailure     string // "" if there was none
	LastFailureTime time.Time
	// Retry is the earliest time at which the plugin may be restarted. It is in
	// the past if there is no backoff.
	Retry time.Time

	Assigns    int64         // finished Assign calls, successful or not
	AssignTime time.Duration // their total duration, including waits for the plugin to start
}

// Causes counts failures by cause.
type Causes struct {
	Refused      int64 // the executable is missing, not locked, changed or unsafe
	Start        int64 // the plugin did not become ready
	Crash        int64 // the process exited
	Unresponsive int64 // a call timed out
	Answer       int64 // a response was invalid or too large
	Other        int64
}

func statsOf(stats supervisor.Stats) Stats {
	return Stats{
		Plugin:          stats.Plugin,
		Version:         stats.Version,
		Running:         stats.Running,
		Starts:          stats.Starts,
		Answers:         stats.Answers,
		Failures:        stats.Failures,
		Causes:          Causes(stats.Causes),
		LastFailure:     stats.LastFailure,
		LastFailureTime: stats.LastFailureTime,
		Retry:           stats.Retry,
		Assigns:         stats.Assigns,
		AssignTime:      stats.AssignTime,
	}
}
