package main

import "fmt"

// Outcomes of a check.
const (
	outcomeReached = "reached"
	outcomeMissed  = "missed"
	outcomeUnknown = "not measured"
)

// A verdict is the outcome of a check.
type verdict struct {
	Target  string `json:"target"`
	Outcome string `json:"outcome"`
	Detail  string `json:"detail"`
}

// result returns a peer's result, or nil if the peer was not selected.
func (t *table) result(library, assignor string) *Result {
	for i := range t.Results {
		if r := &t.Results[i]; r.Library == library && r.Assignor == assignor {
			return r
		}
	}
	return nil
}

// checkQuality fails if one of our assignments is invalid, or worse than a
// peer's.
func checkQuality(r *report) verdict {
	v := verdict{
		Target:  "on every group, no valid answer of a peer is more even than ours, or as even with fewer moves",
		Outcome: outcomeReached,
	}
	compared := 0
	for i := range r.Tables {
		t := &r.Tables[i]
		our := Quality{}
		for _, o := range t.Results {
			if o.Library != ours {
				continue
			}
			if o.Status != Valid {
				v.Outcome = outcomeMissed
				v.Detail = fmt.Sprintf("%s: %s is %s: %s", describe(t.Case), o, o.Status, o.Detail)
				return v
			}
			if o.Worst.compare(our) > 0 {
				our = o.Worst
			}
		}
		for _, peer := range t.Results {
			if peer.Library == ours || peer.Status != Valid {
				continue
			}
			compared++
			if peer.Best.compare(our) < 0 {
				v.Outcome = outcomeMissed
				v.Detail = fmt.Sprintf("%s: %s has %v, ours %v", describe(t.Case), peer, peer.Best, our)
				return v
			}
		}
	}
	v.Detail = fmt.Sprintf("%d valid results of peers on %d groups", compared, len(r.Tables))
	if compared == 0 {
		v.Outcome = outcomeUnknown
	}
	return v
}
