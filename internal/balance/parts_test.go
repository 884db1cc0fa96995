package balance

import (
	"math/rand/v2"
	"slices"
	"testing"
)

// beside combines two groups into one with disjoint topics and members, and no
// owners.
func (p *Problem) beside(other *Problem) *Problem {
	q := &Problem{Members: p.Members + other.Members, Partitions: slices.Concat(p.Partitions, other.Partitions), Start: slices.Clone(p.Start)}
	q.Subscribers = slices.Clone(p.Subscribers)
	for _, m := range other.Subscribers {
		q.Subscribers = append(q.Subscribers, m+int32(p.Members))
	}
	for _, at := range other.Start[1:] {
		q.Start = append(q.Start, at+int32(len(p.Subscribers)))
	}
	return q
}

// numbers returns the integers from 0 to n-1.
func numbers(n int) []int32 { return new(memory).numbers(n) }

// written is like [uniform], but lists the subscriptions explicitly.
func written(topics, partitions, members int) *Problem {
	p := uniform(topics, partitions, members)
	p.Start = []int32{0}
	for range topics {
		p.Subscribers = append(p.Subscribers, numbers(members)...)
		p.Start = append(p.Start, int32(len(p.Subscribers)))
	}
	return p
}

// Skipping the subproblems that are already optimal must not worsen the result.
func TestParts(t *testing.T) {
	defer func() { undivided = false }()
	r := rand.New(rand.NewPCG(75, 76))
	compared, several := 0, 0
	for n := range 400 {
		p := written(1+r.IntN(4), 1+r.IntN(12), 1+r.IntN(5))
		for range 1 + r.IntN(3) {
			if r.IntN(3) == 0 {
				p = p.beside(shaped(r, 2+r.IntN(4), 1+r.IntN(12), 2+r.IntN(5), shapes[n%len(shapes)], 0))
			} else {
				p = p.beside(written(1+r.IntN(4), 1+r.IntN(12), 1+r.IntN(5)))
			}
		}
		if r.IntN(3) > 0 {
			p = p.withRacks(r)
		}
		switch r.IntN(4) {
		case 0:
			p = p.joined()
		case 1:
			p = p.ownedBy(mustSolve(t, p, Options{}).Owner).without(r.Int32N(int32(p.Members)))
		case 2:
			p = p.scattered(r)
			for i := range p.Owner {
				if r.IntN(3) == 0 {
					p.Owner[i] = None
				}
			}
		}
		undivided = true
		want := mustSolve(t, p, Options{})
		undivided = false
		got := mustSolve(t, p, Options{})
		check(t, p, got)
		if !got.Proven || !want.Proven {
			continue
		}
		compared++
		a, b := p.scoreOf(got.Owner), p.scoreOf(want.Owner)
		if a != b {
			t.Fatalf("case %d: score = %v, want %v as undivided\n%s", n, a, b, p.describe())
		}
		if !slices.Equal(got.Owner, want.Owner) {
			several++
		}
	}
	if compared < 300 || several < 20 {
		t.Errorf("compared = %d, with other owners = %d, want at least 300 and 20", compared, several)
	}
}
