package assignors

import (
	"context"
	"strconv"

	"github.com/assignkit/assignkit/strategy"
)

// ByCPU gives each member a share in proportion to its CPUs.
type ByCPU struct {
	Inner strategy.Assignor // such as sticky.Assignor{} or load.Assignor{}
	CPUs  int               // of this member
}

// Name differs from the inner assignor's, as the policy does.
func (ByCPU) Name() string { return "by-cpu" }

// Unwrap passes on the inner assignor's signals and constraints.
func (a ByCPU) Unwrap() strategy.Assignor { return a.Inner }

// Assign changes a copy of the group, and leaves the rest to the inner assignor.
func (a ByCPU) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	g = g.Canonical().Clone()
	for i := range g.Members {
		g.Members[i].Capacity = cpusOf(&g.Members[i])
	}
	return a.Inner.Assign(ctx, g)
}

// UserData runs on every member, before it joins.
func (a ByCPU) UserData([]string) ([]byte, error) { return []byte(strconv.Itoa(a.CPUs)), nil }

func cpusOf(m *strategy.Member) int32 {
	n, err := strconv.ParseUint(string(m.UserData), 10, 16)
	if err != nil || n == 0 {
		return 1 // an older member may send nothing, or something else
	}
	return int32(n)
}

// Balance says that ByCPU aims for equal partition counts per CPU.
func (a ByCPU) Balance(_ context.Context, t *strategy.Table) (strategy.Balance, error) {
	b := strategy.Balance{Assignor: a.Name()}
	for i := range t.Group.Members {
		b.Capacities = append(b.Capacities, float64(cpusOf(&t.Group.Members[i])))
	}
	return b, nil
}
