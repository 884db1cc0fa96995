package leader

import (
	"context"

	"github.com/assignkit/assignkit/internal/group/deploy"
	"github.com/assignkit/assignkit/internal/group/policy"
	"github.com/assignkit/assignkit/internal/group/succession"
	"github.com/assignkit/assignkit/strategy"
)

// run calls assign with the group as a rolling deploy presents it.
func (p *Plan) run(
	ctx context.Context, o *Options, g *strategy.Group, assign func(*strategy.Group) (strategy.Assignment, error),
) (succession.Result, error) {
	constraints := func(t *strategy.Table) (strategy.Constraints, error) {
		within, err := policy.ConstraintsOf(ctx, p.assignor.First, min(HookTimeout, o.AssignTimeout/4), t.Group)
		if err != nil && ctx.Err() == nil {
			o.report("choosing successors", p.assignor.Name(), err)
		}
		return within, err
	}
	return succession.Round{Group: g, Rollouts: p.rollouts, Constraints: constraints, Assign: assign}.Run()
}

// Deploy describes each member that waits in a rolling deploy or has a partner,
// by member id.
func (p *Plan) Deploy() map[string]string {
	if len(p.roles) == 0 {
		return nil
	}
	texts := make(map[string]string, len(p.roles))
	for id, role := range p.roles {
		texts[id] = role.String()
	}
	return texts
}

// Roles is like Deploy, for traces and explanations.
func (p *Plan) Roles() deploy.Roles {
	roles := deploy.Roles{}
	for id, role := range p.roles {
		roles.Add(id, deploy.RoleOf(role))
	}
	return roles
}
