package main

import "testing"

// results returns a table with our assignor's result and one other library's
// result.
func results(c Case, our Result, peer Result) table {
	our.Library = ours
	our.Assignor = "sticky"
	our.Calls = 1
	peer.Library = "franz-go"
	peer.Assignor = "sticky"
	peer.Calls = 1
	return table{Case: c, Results: []Result{our, peer}}
}

func TestCheckQuality(t *testing.T) {
	of := func(s Status, regret float64, moves int) Result {
		return Result{Status: s, Best: Quality{regret, moves}, Worst: Quality{regret, moves}}
	}
	for name, c := range map[string]struct {
		our, peer Result
		outcome   string
	}{
		"the same":            {of(Valid, 0, 3), of(Valid, 0, 3), outcomeReached},
		"uneven, fewer moves": {of(Valid, 0, 3), of(Valid, 2, 0), outcomeReached},
		"more even":           {of(Valid, 2, 0), of(Valid, 0, 3), outcomeMissed},
		"fewer moves":         {of(Valid, 0, 3), of(Valid, 0, 2), outcomeMissed},
		"wrong":               {of(Valid, 0, 3), of(Invalid, 0, 2), outcomeUnknown},
		"ours is wrong":       {of(Invalid, 0, 0), of(Valid, 0, 2), outcomeMissed},
	} {
		if v := checkQuality(&report{Tables: []table{results(tiny, c.our, c.peer)}}); v.Outcome != c.outcome {
			t.Errorf("%s: %+v", name, v)
		}
	}
}
