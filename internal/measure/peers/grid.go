package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/assignkit/assignkit/bench"
)

var gridLibraries = []string{"franz-go", "java"}

const gridAssignor = "cooperative-sticky"

// headline reports whether the peer is the cooperative sticky assignor of
// assignkit, franz-go or Java. These form the main comparison, and are timed
// with more calls.
func (p *Peer) headline() bool {
	return p.Assignor == gridAssignor && (p.Library == ours || slices.Contains(gridLibraries, p.Library))
}

// Two run times count as close if they differ by less than a factor of
// closeTimes. If franz-go's or Java's cooperative sticky assignor is close to
// ours, they take turns to run closeRounds more times.
const closeTimes, closeRounds = 2, 3

// repeatIfClose measures assignors with similar times again and keeps their
// fastest calls, so that a brief slowdown of the machine cannot decide the
// ranking.
func (t *table) repeatIfClose(peers []Peer, ask func(*Peer) (Result, error)) error {
	our := t.match(gridAssignor)
	var near []int
	for i := range peers {
		r := &t.Results[i]
		if peers[i].headline() && r.Status == Valid &&
			max(r.Fastest, our.Fastest) < closeTimes*min(r.Fastest, our.Fastest) {
			near = append(near, i)
		}
	}
	if len(near) < 2 { // near includes our own assignor
		return nil
	}
	for _, i := range slices.Repeat(near, closeRounds) {
		again, err := ask(&peers[i])
		if err != nil {
			return err
		}
		if again.Status == Valid {
			t.Results[i].Fastest = min(t.Results[i].Fastest, again.Fastest)
		}
	}
	return nil
}

// warmUp runs each Java assignor for a second on one group per kind of
// subscription, so that JIT compilation is not timed. A restarted JVM is not
// warmed up again.
func warmUp(ctx context.Context, cases []Case, peers []Peer, l limits) error {
	l.Warm = time.Second
	l.Calls = 1
	l.Least = 0
	seen := map[bench.Subscriptions]bool{}
	for _, c := range cases {
		if seen[c.Shape.Subscriptions] || c.Phase != "join" {
			continue
		}
		seen[c.Shape.Subscriptions] = true
		for i := range peers {
			if !peers[i].Outside {
				continue
			}
			if _, err := runPeer(ctx, &peers[i], c, l); err != nil {
				return err
			}
		}
	}
	return nil
}

// inferFailure returns a failed result if the peer ran out of time or memory on
// a smaller group of the same kind.
func (r *report) inferFailure(p *Peer, c Case) (Result, bool) {
	for i := range r.Tables {
		t := &r.Tables[i]
		if !t.Case.smaller(c) {
			continue
		}
		if was := t.result(p.Library, p.Assignor); was != nil && !was.Presumed && (was.Status == Late || was.Status == Memory) {
			return Result{
				Library: p.Library, Assignor: p.Assignor, Status: was.Status, Presumed: true,
				Detail: fmt.Sprintf("not asked: on %s, %s", describe(t.Case), was.Detail),
			}, true
		}
	}
	return Result{}, false
}

// A standing compares one peer with our sticky assignor over all groups of a
// run. Both use the same rebalance protocol, eager or cooperative.
type standing struct {
	Library  string `json:"library"`
	Assignor string `json:"assignor"`

	Valid    int `json:"valid"`    // groups with valid assignments
	Late     int `json:"late"`     // groups that timed out
	Presumed int `json:"presumed"` // groups counted in Late without a run, because a smaller group timed out
	Wrong    int `json:"wrong"`    // groups with any other failure
	Varying  int `json:"varying"`  // groups whose assignment varied between calls

	Better int `json:"better"` // Better counts the groups where the peer's best assignment beats our worst.
	Worse  int `json:"worse"`  // Worse counts the groups where our best assignment beats the peer's worst.

	// A ratio is the time of the peer's fastest call divided by the time of
	// ours. A timeout counts as the time limit, and skipped groups have no
	// ratio.
	Timed   int     `json:"timed"` // groups that have a ratio
	Median  float64 `json:"median_times"`
	Least   float64 `json:"least_times"`
	LeastOn Case    `json:"least_on"`
	Slower  int     `json:"slower"` // groups on which our assignor is slower than the peer
}

// summarize compares each peer with our sticky assignor over all groups.
func (r *report) summarize() []standing {
	if len(r.Tables) == 0 {
		return nil
	}
	var list []standing
	for _, peer := range r.Tables[0].Results {
		if peer.Library != ours {
			list = append(list, r.standing(peer.Library, peer.Assignor))
		}
	}
	return list
}

func (r *report) standing(library, assignor string) standing {
	s := standing{Library: library, Assignor: assignor}
	var times []float64
	for i := range r.Tables {
		t := &r.Tables[i]
		peer, our := t.result(library, assignor), t.match(assignor)
		if peer == nil || our == nil || our.Status != Valid {
			continue
		}
		s.count(peer, our)
		x, ok := timeRatio(peer, our, r.Limits)
		if !ok {
			continue
		}
		times = append(times, x)
		if len(times) == 1 || x < s.Least {
			s.Least, s.LeastOn = x, t.Case
		}
		if x < 1 {
			s.Slower++
		}
	}
	s.Timed = len(times)
	if s.Timed > 0 {
		slices.Sort(times)
		s.Median = times[len(times)/2]
	}
	return s
}

func (s *standing) count(peer, our *Result) {
	if peer.Distinct > 1 {
		s.Varying++
	}
	switch peer.Status {
	case Valid:
		s.Valid++
		if peer.Best.compare(our.Worst) < 0 {
			s.Better++
		}
		if peer.Worst.compare(our.Best) > 0 {
			s.Worse++
		}
	case Late:
		s.Late++
		if peer.Presumed {
			s.Presumed++
		}
	default:
		s.Wrong++
	}
}

// match returns the result of our assignor that uses the same rebalance
// protocol as the named assignor.
func (t *table) match(assignor string) *Result {
	if strings.HasPrefix(assignor, "cooperative-") {
		return t.result(ours, "cooperative-sticky")
	}
	return t.result(ours, "sticky")
}

// timeRatio divides a peer's time by ours. After a timeout, the ratio is a
// lower bound. ok is false if either time is unknown.
func timeRatio(peer, our *Result, l limits) (times float64, ok bool) {
	if our.Status != Valid || our.Fastest <= 0 {
		return 0, false
	}
	switch peer.Status {
	case Valid:
		return float64(peer.Fastest) / float64(our.Fastest), true
	case Late:
		return float64(l.Time) / float64(our.Fastest), !peer.Presumed
	}
	return 0, false
}
