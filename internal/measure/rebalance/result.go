package main

import (
	"slices"
	"time"

	"github.com/assignkit/assignkit/internal/stats"
)

// A Run holds the results of one run of a scenario. Its lists hold each
// partition's longest delivery gap in each [window], in milliseconds.
type Run struct {
	Kept  []float64 `json:"kept"`            // partitions that kept their owner
	Moved []float64 `json:"moved,omitempty"` // partitions that moved, except those in Apart
	// Apart covers the partitions that moved away from the members listed in
	// roles.apart.
	Apart   []float64 `json:"apart,omitempty"`
	Waiting []float64 `json:"waiting,omitempty"` // the partition with synchronous commits
	// Control holds the longest gap of the control reader, which reads outside
	// any group. It has one value per window.
	Control []float64 `json:"control"`
	// Excess is the largest amount by which a gap in Kept exceeds the control
	// reader's gap in the same window. MovedExcess is the same for Moved.
	Excess      float64 `json:"excess"`
	MovedExcess float64 `json:"moved_excess"`

	// Ownerless estimates how long partitions went unread, in
	// partition-seconds. It sums the time by which each delivery gap exceeds
	// the control reader's longest gap.
	Ownerless float64 `json:"ownerless"`
	Rounds    int     `json:"rounds"` // generations that began during the measurement

	Repeated    int `json:"repeated"`    // deliveries of records that had been delivered before
	Lost        int `json:"lost"`        // records that were never delivered
	Uncommitted int `json:"uncommitted"` // records whose offsets were not committed when all members had left

	// Restart is the time from a restart to the first record, in milliseconds.
	// Only the network scenario sets it.
	Restart float64 `json:"restart,omitempty"`

	Coordinator *Failover `json:"coordinator,omitempty"` // set only in the failover scenario
	Pool        *Pool     `json:"pool,omitempty"`
}

// A Failover holds the members' events from their coordinator's death until the
// group has settled.
type Failover struct {
	Failed    int           `json:"failed_commits"`
	Failures  []string      `json:"failures,omitempty"` // the first few distinct errors
	Callbacks int           `json:"callbacks"`
	Before    int32         `json:"generation_before"`
	After     int32         `json:"generation_after"`
	Away      time.Duration `json:"away"` // time until commits were accepted again
}

// roles selects the partitions whose gaps are reported separately.
type roles struct {
	waits bool     // the handler of one partition waits for its commits
	apart []string // partitions that move away from these members go into Run.Apart
}

// add records the delivery gaps within one time window. The members and control
// arguments hold deliveries by partition.
func (r *Run) add(w window, members, control [][]delivery, special roles) {
	noise := longest(silences(control, w))
	var kept, moved float64
	for p, s := range silences(members, w) {
		switch {
		case special.waits && p == syncPartition:
			r.Waiting = append(r.Waiting, ms(s.longest))
		case s.moved && slices.Contains(special.apart, s.from):
			r.Apart = append(r.Apart, ms(s.longest))
		case s.moved:
			r.Moved = append(r.Moved, ms(s.longest))
			moved = max(moved, ms(s.longest))
		default:
			r.Kept = append(r.Kept, ms(s.longest))
			kept = max(kept, ms(s.longest))
		}
		r.Ownerless += beyond(members[p], w, noise).Seconds()
	}
	first := len(r.Control) == 0
	if excess := kept - ms(noise); first || excess > r.Excess {
		r.Excess = excess
	}
	if excess := moved - ms(noise); first || excess > r.MovedExcess {
		r.MovedExcess = excess
	}
	r.Control = append(r.Control, ms(noise))
}

func ms(d time.Duration) float64 { return float64(d.Microseconds()) / 1e3 }

// A Row holds one client's runs of a scenario.
type Row struct {
	Scenario string  `json:"scenario"`
	Brokers  int     `json:"brokers"`
	Client   string  `json:"client"`
	Commits  commits `json:"commits"`
	Runs     []Run   `json:"runs"`
	Problem  string  `json:"problem,omitempty"` // the error that ended the runs early
}

// collect applies the given function to every run and concatenates the results.
func (r *Row) collect(of func(*Run) []float64) []float64 {
	var all []float64
	for i := range r.Runs {
		all = append(all, of(&r.Runs[i])...)
	}
	return all
}

// These functions select a list for [Row.collect].
func ofKept(r *Run) []float64    { return r.Kept }
func ofMoved(r *Run) []float64   { return r.Moved }
func ofApart(r *Run) []float64   { return r.Apart }
func ofControl(r *Run) []float64 { return r.Control }

// each applies the given function to every run and returns the results.
func (r *Row) each(of func(*Run) float64) []float64 {
	list := make([]float64, len(r.Runs))
	for i := range r.Runs {
		list[i] = of(&r.Runs[i])
	}
	return list
}

// sum applies the given function to every run and adds up the results.
func (r *Row) sum(of func(*Run) int) int {
	total := 0
	for i := range r.Runs {
		total += of(&r.Runs[i])
	}
	return total
}

// A Load holds one reader's CPU time and throughput, with a value for each
// benchmark round.
type Load struct {
	Client  string    `json:"client"`
	CPU     []float64 `json:"cpu"`            // nanoseconds per record
	Rate    []float64 `json:"rate"`           // records a second
	Sent    []float64 `json:"sent,omitempty"` // bytes sent per second, in the steady state
	P50     []float64 `json:"p50,omitempty"`  // median latency, in milliseconds
	P99     []float64 `json:"p99,omitempty"`  // 99th percentile of latency, in milliseconds
	Peak    []float64 `json:"peak,omitempty"` // peak resident memory, in MiB
	Problem string    `json:"problem,omitempty"`
}

// These functions select the figure that [medianRatio] compares.
func ofCPU(l *Load) []float64  { return l.CPU }
func ofSent(l *Load) []float64 { return l.Sent }

// A Report holds all results.
type Report struct {
	Settings settings  `json:"settings"`
	Deploys  settings  `json:"deploys"`
	Records  int       `json:"records"` // records in a throughput backlog
	Rows     []Row     `json:"rows"`
	Loads    []Load    `json:"loads"` // results of the first throughput workload
	Shapes   []Shape   `json:"shapes,omitempty"`
	Verdicts []Verdict `json:"verdicts"`
}

// find returns a client's row, or an empty one if it was not measured.
func (r *Report) find(scenario string, brokers int, client string) *Row {
	for i := range r.Rows {
		if row := &r.Rows[i]; row.Scenario == scenario && row.Brokers == brokers && row.Client == client {
			return row
		}
	}
	return &Row{}
}

// medianRatio divides one reader's figure by another's in each round, and
// returns the median of these ratios.
func medianRatio(loads []Load, of, against string, figure func(*Load) []float64) (float64, bool) {
	var a, b []float64
	for i := range loads {
		if loads[i].Client == of {
			a = figure(&loads[i])
		}
		if loads[i].Client == against {
			b = figure(&loads[i])
		}
	}
	if len(a) == 0 || len(a) != len(b) {
		return 0, false
	}
	ratios := make([]float64, len(a))
	for i := range a {
		ratios[i] = a[i] / b[i]
	}
	return stats.Median(ratios), true
}

func ownerless(r *Run) float64 { return r.Ownerless }
