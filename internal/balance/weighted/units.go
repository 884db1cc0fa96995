package weighted

import (
	"cmp"
	"context"
	"slices"
)

// A Unit is an item, as code outside the solver sees it.
type Unit struct {
	Partitions []int32 // ascending
	Weight     int64
	// Members lists those that should get the unit, in ascending order. It has
	// draining members only if no others are eligible.
	Members []int32
	Home    int32 // the previous owner if it is among Members, or None

	class   int32 // units of one class have the same Members
	classes *classes
}

// Admits reports whether m is among u.Members.
func (u *Unit) Admits(m int32) bool { return m >= 0 && u.classes.has(u.class, m) }

// Units returns the items that have an eligible member, in the order of their
// first partitions.
func (p *Problem) Units() []Unit {
	if p.Together == nil {
		return p.withoutZeroWeights().singleUnits()
	}

	s := newSolver(context.Background(), p.withoutZeroWeights(), Options{})
	s.findHomes()

	units := make([]Unit, 0, len(s.item))
	for i := range s.item {
		item := &s.item[i]
		members := s.classes.list(item.class)
		if len(members) > 0 {
			units = append(units, Unit{
				Partitions: s.partitions(item), Weight: item.weight, Members: members, Home: item.home,
				class: item.class, classes: s.classes,
			})
		}
	}

	slices.SortFunc(units, func(a, b Unit) int { return cmp.Compare(a.Partitions[0], b.Partitions[0]) })
	return units
}

// singleUnits is [Problem.Units] for a problem without Together, which needs no
// solver.
func (p *Problem) singleUnits() []Unit {
	classes, classOf := p.classify(p.shares(), p.leaving)

	numbers := make([]int32, len(classOf))
	units := make([]Unit, 0, len(classOf))
	for i, class := range classOf {
		numbers[i] = int32(i)
		unit := Unit{
			Partitions: numbers[i : i+1], Weight: p.weight(int32(i)), Members: classes.list(class), Home: None,
			class: class, classes: classes,
		}
		if owner := p.OwnerOf(int32(i)); unit.Admits(owner) {
			unit.Home = owner
		}
		if len(unit.Members) > 0 {
			units = append(units, unit)
		}
	}
	return units
}

// Split returns [Result.Split] without solving the problem.
func (p *Problem) Split() []int32 {
	if p.Together == nil {
		return nil
	}
	return newSolver(context.Background(), p, Options{}).split
}
