package rules_test

import (
	"slices"
	"testing"

	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategies/rules"
	"github.com/assignkit/assignkit/strategy"
)

// The lag rules must meet these targets, relative to the reference assignor
// byLag, for each kind of workload.
const (
	seeds     = 16
	tolerance = 1.01 // the allowed ratio of the two median imbalances
	worstStep = 1.05 // the allowed ratio at any single rebalance
	fewer     = 5    // byLag must make at least this many times as many moves
)

// The rules in lag.yaml balance as well as the byLag assignor, with at most a
// fifth of its moves. Run with -v for the figures.
func TestAgainst(t *testing.T) {
	tune.Slow(t)
	t.Parallel()
	recipe, err := rules.Load("testdata/lag.yaml")
	if err != nil {
		t.Fatal(err)
	}
	t.Log("| trace | most over mean, median | worst | better | worse | at most | moves | of the other's |")
	var all, allKnown record
	for i := range kinds {
		k := &kinds[i]
		var ours, known record
		for seed := range uint64(seeds) {
			tr := k.trace(seed)
			ours.add(t, recipe, tr)
			known.add(t, byLag{}, tr)
		}
		all.join(&ours)
		allKnown.join(&known)
		better, worse, most := ours.against(&known)
		share := float64(ours.moved) / float64(known.moved)
		t.Logf("| %s | %.3f, %.3f | %.2f, %.2f | %.0f %% | %.1f %% | %.1f %% | %d, %d | %.3f |", k.name, ours.median(), known.median(), ours.worst(),
			known.worst(), better, worse, 100*(most-1), ours.moved, known.moved, share)
		if ours.median() > known.median()*tolerance || ours.worst() > known.worst()*tolerance || most > worstStep {
			t.Errorf("%s: balance is worse: median %v against %v, worst %v against %v, at most %v times the other's",
				k.name, ours.median(), known.median(), ours.worst(), known.worst(), most)
		}
		if share > max(k.moves, 1.0/fewer) {
			t.Errorf("%s: %d moves against %d", k.name, ours.moved, known.moved)
		}
	}
	if all.median() > allKnown.median() || all.worst() > allKnown.worst() || all.moved > allKnown.moved/fewer {
		t.Errorf("all together: median %v against %v, worst %v against %v, %d moves against %d",
			all.median(), allKnown.median(), all.worst(), allKnown.worst(), all.moved, allKnown.moved)
	}
}

// A record holds an assignor's balance and moves over a series of rebalances.
type record struct {
	ratios []float64 // per rebalance, the largest member lag divided by the mean
	moved  int       // partitions that changed owner, including partitions whose owner left
}

func (r *record) add(t *testing.T, a strategy.Assignor, tr *trace) {
	t.Helper()
	var before strategy.Assignment
	for step := range tr.steps {
		g := tr.group(step, &before)
		answer, err := a.Assign(t.Context(), g)
		if err == nil {
			err = strategy.Validate(g, &answer, strategy.ProtocolEager)
		}
		if err != nil {
			t.Fatalf("%s: %v", a.Name(), err)
		}
		r.ratios = append(r.ratios, ratio(g, &answer))
		r.moved += moved(&before, &answer)
		before = answer
	}
}

func (r *record) join(other *record) {
	r.ratios = append(r.ratios, other.ratios...)
	r.moved += other.moved
}

func (r *record) median() float64 { return slices.Sorted(slices.Values(r.ratios))[len(r.ratios)/2] }
func (r *record) worst() float64  { return slices.Max(r.ratios) }

// against returns the percentages of rebalances in which r is better and worse
// balanced than the other record. It also returns the largest factor by which r
// is worse.
func (r *record) against(other *record) (better, worse, most float64) {
	for i, x := range r.ratios {
		switch y := other.ratios[i]; {
		case x > y*(1+1e-9):
			worse++
			most = max(most, x/y)
		case y > x*(1+1e-9):
			better++
		}
	}
	percent := 100 / float64(len(r.ratios))
	return better * percent, worse * percent, max(1, most)
}

// ratio returns the largest member lag divided by the mean. Without any lag, it
// uses partition counts.
func ratio(g *strategy.Group, a *strategy.Assignment) float64 {
	var most, all float64
	var count, partitions int
	for _, m := range g.Members {
		lag := weight(g, a.Members[m.ID])
		most, all = max(most, lag), all+lag
		count, partitions = max(count, a.Count(m.ID)), partitions+a.Count(m.ID)
	}
	if all == 0 {
		most, all = float64(count), float64(partitions)
	}
	return most * float64(len(g.Members)) / all
}

// moved counts the partitions that changed owner.
func moved(before, after *strategy.Assignment) (n int) {
	owner := map[strategy.TopicPartition]string{}
	for id, list := range before.Members {
		for _, tp := range list {
			for _, p := range tp.Partitions {
				owner[strategy.TopicPartition{Topic: tp.Topic, Partition: p}] = id
			}
		}
	}
	for id, list := range after.Members {
		for _, tp := range list {
			for _, p := range tp.Partitions {
				if was, ok := owner[strategy.TopicPartition{Topic: tp.Topic, Partition: p}]; ok && was != id {
					n++
				}
			}
		}
	}
	return n
}
