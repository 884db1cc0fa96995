package replay

import (
	"encoding/json"
	"time"

	"github.com/assignkit/assignkit/cli/internal/report/protocols"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// A document is the output of -o json. It contains the cost of each step but no
// assignments, which simulate --trace prints.
type document struct {
	Trace   facts    `json:"trace"`
	Results []result `json:"results"`
	Doubts  []string `json:"doubts,omitempty"`
}

// facts summarizes the trace.
type facts struct {
	Group       string    `json:"group"`
	Generations int       `json:"generations"`
	Missing     int       `json:"missing"`
	Backwards   int       `json:"backwards"`
	First       int32     `json:"first"`
	Last        int32     `json:"last"`
	From        time.Time `json:"from"`
	To          time.Time `json:"to"`
	Assignors   []string  `json:"assignors"`
}

type result struct {
	Strategy string    `json:"strategy"`
	Steps    []step    `json:"steps"`
	Total    sums      `json:"total"`
	Failed   []failure `json:"failed,omitzero"`
}

type step struct {
	Event      string           `json:"event"`
	Generation int32            `json:"generation"`
	Time       time.Time        `json:"time"`
	Metrics    strategy.Metrics `json:"metrics"`
	Rounds     int              `json:"rounds"`
	Protocols  []protocols.Cost `json:"protocols,omitempty"`
}

type failure struct {
	Step    int    `json:"step"`
	Event   string `json:"event"`
	Assert  string `json:"assert"`
	Problem string `json:"problem"`
}

func (r *replayed) document(doubts []string) ([]byte, error) {
	p := r.loaded.Past
	d := document{Doubts: doubts, Trace: facts{
		Group: p.Group, Generations: p.Generations, Missing: p.Missing, Backwards: p.Backwards, First: p.First, Last: p.Last, From: p.From, To: p.To,
		Assignors: p.Assignors,
	}}
	for k, of := range r.results {
		out := result{Strategy: of.Strategy, Steps: make([]step, len(of.Steps)), Total: sum(of), Failed: failures(r.failed[k])}
		for i := range of.Steps {
			s, moment := &of.Steps[i], p.Moments[i]
			out.Steps[i] = step{Event: s.Event, Generation: moment.Generation, Time: moment.Time, Metrics: s.Metrics, Rounds: s.Rounds, Protocols: protocols.Documents(r.costs[k], i)}
		}
		d.Results = append(d.Results, out)
	}
	return json.Marshal(d)
}

// failures converts failed assertions to their JSON form. A nil list, which
// means that there were no assertions, stays nil.
func failures(list []simulation.Failure) []failure {
	if list == nil {
		return nil
	}
	out := make([]failure, len(list))
	for i := range list {
		f := &list[i]
		out[i] = failure{Step: f.Step, Event: f.Event, Assert: f.Source, Problem: f.Problem}
	}
	return out
}
