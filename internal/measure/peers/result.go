package main

import (
	"cmp"
	"fmt"
	"time"
)

// Status is the outcome of running a peer on a group.
type Status string

// Values of Status.
const (
	Valid     Status = "valid"     // every assignment was valid
	Invalid   Status = "invalid"   // an assignment failed validation
	Failed    Status = "failed"    // the peer returned an error
	Panicked  Status = "panicked"  // the peer panicked or crashed its process
	Late      Status = "late"      // the peer exceeded the time limit
	Memory    Status = "memory"    // the peer exceeded the memory limit
	Missing   Status = "missing"   // the peer could not be run on this machine
	Unsettled Status = "unsettled" // the peer never stopped withholding partitions
)

// A Result holds the measurements of one peer on one group.
type Result struct {
	Library  string `json:"library"`
	Assignor string `json:"assignor"`
	Status   Status `json:"status"`
	Detail   string `json:"detail,omitempty"` // why the status is not Valid

	// These fields cover the timed calls.
	Calls    int           `json:"calls"`
	Distinct int           `json:"distinct"` // number of different assignments
	Took     time.Duration `json:"took_ns"`  // median duration
	Fastest  time.Duration `json:"fastest_ns"`
	Presumed bool          `json:"presumed,omitempty"` // not run, because the peer exceeded a limit on a smaller group

	// These fields cover all assignments. For a cooperative peer, only the last
	// round counts.
	Min     float64 `json:"min"` // lowest load of any member
	Max     float64 `json:"max"`
	Best    Quality `json:"best"`
	Worst   Quality `json:"worst"`
	Minimum int     `json:"voluntary_minimum"`
	Rounds  int     `json:"rounds"` // rounds until no partition was withheld
}

// String names the peer.
func (r Result) String() string { return r.Library + "/" + r.Assignor }

// Quality scores an assignment. Lower is better, and Regret takes precedence.
type Quality struct {
	Regret    float64 `json:"regret"`    // sum of squared loads, minus the optimum
	Voluntary int     `json:"voluntary"` // partitions taken from live, subscribed owners
}

func (q Quality) String() string {
	return fmt.Sprintf("ΣL² %s above the optimum with %d moves", number(q.Regret), q.Voluntary)
}

// compare is negative if q is better.
func (q Quality) compare(other Quality) int {
	return cmp.Or(cmp.Compare(q.Regret, other.Regret), cmp.Compare(q.Voluntary, other.Voluntary))
}

// A table holds every assignor's result for one case. Our assignors come first.
type table struct {
	Case    Case     `json:"case"`
	Results []Result `json:"results"`
}

// A report holds all results of a run.
type report struct {
	Limits   limits     `json:"limits"`
	Tables   []table    `json:"tables"`
	Summary  []standing `json:"grid,omitempty"` // one per peer
	Verdicts []verdict  `json:"targets"`

	grid bool
}
