// Package page writes a command's results as a single HTML file, with tables
// and charts of the assignment at each step. The file is self-contained, makes
// no network requests, and is identical for identical data.
//
// Each command converts its results to [Data].
package page

import (
	"slices"

	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/strategy"
)

// Data is the content of a page. All strings are escaped on output, so they may
// come from untrusted input.
type Data struct {
	Title   string
	Command string // the command line that produced the page; optional

	// The page opens with these, in this order. Each may be empty.
	Description []Fact   // of the user's group
	Doubts      []string // what the run could not know
	Verdict     string   // on all cases; a page's only case has it in its Lead
	Advice      []Advice // how to act on the verdict

	Facts   []string      // introductory sentences
	Tables  []output.Grid // tables shown above the cases, such as medians of many runs
	Cases   []Case
	Details []output.Grid // tables shown below the cases

	Sequences []Sequence // diagrams shown below the tables
}

// A Fact is one line of a group's description, such as its present loads.
type Fact struct{ Label, Text string }

// Advice is a sentence, and the line that it tells the user to paste.
type Advice struct {
	Text string
	Line string // may be empty
}

// A Case holds the results of several strategies for the same events.
type Case struct {
	Name   string   // "" if the page has only one case
	Events []string // a description of each step, beginning with step 0
	// Optimum is the skew of an optimal assignment after each step, or NaN if
	// unknown. It may be nil.
	Optimum []float64
	Lead    []string    // the result in sentences, shown first; may be empty
	Notes   []string    // remarks on the result, shown as ordinary text
	Summary output.Grid // a row for each strategy; may be empty

	// Members and Topics cover all steps. If both are nil, the page draws
	// charts but no heatmaps.
	Members []string
	Topics  []Topic
	Series  []Series

	// bounds, if not nil, fixes the chart columns; see [plan.columns]. Only the
	// last step of each then has Loads and Owners.
	bounds   []int
	stripped bool // members and topics were dropped to limit the page size
}

// A Topic holds a topic's name and its highest partition count in any step.
type Topic struct {
	Name       string
	Partitions int32
}

// A Series is one strategy's result for a case.
type Series struct {
	Name  string
	Steps []Step // one step for each event of the case
}

// A Step is the state of the group after an event.
type Step struct {
	Metrics  strategy.Metrics
	Rounds   int // number of rebalances
	Withheld int // how many of Metrics.Unassigned wait for the next round
	Intended int // how many of Metrics.Unassigned are meant to stay unread
	// Loads and Owners hold only the changes since the previous step, to save
	// memory. The first step lists all members and partitions.
	Loads  []Load
	Owners []Owner
}

// A Load is a member's load after a step.
type Load struct {
	Member     int32 // index into Members
	Partitions int32 // partition count, or [Gone] if the member is absent
	Load       float64
	Draining   bool // the member is about to leave, so Load is meaningless
}

// An Owner records a partition's owner after a step.
type Owner struct {
	Partition int32 // the partition's index among the partitions of all topics
	Member    int32 // index into Members, [Nobody] or [Gone]
}

// Special values in place of a member index.
const (
	Nobody = -1 // the partition is unassigned
	Gone   = -2 // the member or partition is absent, or the partition has no subscriber
)

// Add appends a case and discards details that will not fit on the page. If the
// page has more than maxMapped strategy results ([Series]), Add drops all
// heatmaps. If the page has more than maxSeries results, Add also drops the
// charts of new cases.
func (d *Data) Add(c Case) {
	n := len(c.Series)
	for i := range d.Cases {
		n += len(d.Cases[i].Series)
	}
	if n > maxSeries {
		c.Series, c.Events = nil, nil
	}
	d.Cases = append(d.Cases, c)
	if n > maxMapped {
		for i := range d.Cases {
			d.Cases[i].strip()
		}
	}
}

// strip drops the data that only heatmaps need.
func (c *Case) strip() {
	if c.Members == nil && c.Topics == nil {
		return
	}
	c.Members = nil
	c.Topics = nil
	c.bounds = nil
	c.stripped = true
	c.Series = slices.Clone(c.Series)
	for i := range c.Series {
		s := &c.Series[i]
		s.Steps = slices.Clone(s.Steps)
		for k := range s.Steps {
			s.Steps[k].Loads, s.Steps[k].Owners = nil, nil
		}
	}
}

// partitions returns the total number of partitions.
func (c *Case) partitions() int {
	n := 0
	for _, t := range c.Topics {
		n += int(t.Partitions)
	}
	return n
}
