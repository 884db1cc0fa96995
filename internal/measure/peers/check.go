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
func checkQuality(measured *report) verdict {
	quality := verdict{
		Target:  "on every group, no valid answer of a peer is more even than ours, or as even with fewer moves",
		Outcome: outcomeReached,
	}

	compared := 0
	for i := range measured.Tables {
		group := &measured.Tables[i]

		// Results can vary between calls. Our worst one must be at least as
		// good as each peer's best.
		ourWorst := Quality{}
		for _, result := range group.Results {
			if result.Library != ours {
				continue
			}
			if result.Status != Valid {
				quality.Outcome = outcomeMissed
				quality.Detail = fmt.Sprintf("%s: %s is %s: %s",
					describe(group.Case), result, result.Status, result.Detail)
				return quality
			}
			if result.Worst.compare(ourWorst) > 0 {
				ourWorst = result.Worst
			}
		}

		for _, peer := range group.Results {
			if peer.Library == ours || peer.Status != Valid {
				continue
			}
			compared++
			if peer.Best.compare(ourWorst) < 0 {
				quality.Outcome = outcomeMissed
				quality.Detail = fmt.Sprintf("%s: %s has %v, ours %v", describe(group.Case), peer, peer.Best, ourWorst)
				return quality
			}
		}
	}

	quality.Detail = fmt.Sprintf("%d valid results of peers on %d groups", compared, len(measured.Tables))
	if compared == 0 {
		quality.Outcome = outcomeUnknown
	}
	return quality
}
