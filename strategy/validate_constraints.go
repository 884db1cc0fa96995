package strategy

import "github.com/assignkit/assignkit/internal/balance/weighted"

// ValidateConstraints returns an [*InvalidError] if an assignment breaks the
// constraints. A withheld partition counts for the member that will get it.
func (t *Table) ValidateConstraints(a *Assignment, c Constraints) error {
	if c.IsZero() {
		return nil
	}
	v := validator{table: t, owner: t.intended(a)}
	v.constraints(t.problem(c))
	return v.result()
}

func (v *validator) constraints(p *weighted.Problem) {
	members := v.table.Group.Members
	counts := make([]int32, len(members))
	for i, m := range v.owner {
		if m < 0 {
			continue
		}
		counts[m]++
		if !p.Allows(int(m), i) {
			name := v.table.Name(i)
			v.report(RuleConstraint, members[m].ID, name.Topic, name.Partition, "the member is not eligible")
		}
	}
	for m, limit := range p.Limits {
		if counts[m] > limit {
			v.report(RuleConstraint, members[m].ID, "", -1, "has %d partitions, and its limit is %d", counts[m], limit)
		}
	}
	if p.Together == nil {
		return
	}
	for _, u := range p.Units() {
		v.unit(u.Partitions)
	}
}

// unit reports the partitions that are not with the unit's first assigned one.
func (v *validator) unit(partitions []int32) {
	first := -1
	for _, i := range partitions {
		switch m := v.owner[i]; {
		case m < 0:
		case first < 0:
			first = int(i)
		case m != v.owner[first]:
			name := v.table.Name(int(i))
			v.report(RuleConstraint, v.table.Group.Members[m].ID, name.Topic, name.Partition,
				"must have the same owner as %s", nameOf(v.table.Name(first)))
		}
	}
}
