package leader

import "github.com/assignkit/assignkit/internal/group/deploy"

// Deploy describes each member that waits in a rolling deploy or has a partner,
// by member id.
func (p *Plan) Deploy() map[string]string {
	if len(p.Decision.Roles) == 0 {
		return nil
	}
	texts := make(map[string]string, len(p.Decision.Roles))
	for id, role := range p.Decision.Roles {
		texts[id] = role.String()
	}
	return texts
}

// Roles is like Deploy, for traces and explanations.
func (p *Plan) Roles() deploy.Roles {
	roles := deploy.Roles{}
	for id, role := range p.Decision.Roles {
		roles.Add(id, deploy.RoleOf(role))
	}
	return roles
}
