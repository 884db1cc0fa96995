package source

import "github.com/assignkit/assignkit/internal/group/deploy"

// Roles returns who waits for whom in a step, as the real group's leader decided.
// It returns nil if the simulation ignores revisions.
func (s *Case) Roles(step int) deploy.Roles {
	if s.Past != nil {
		return s.Past.Moments[min(step, len(s.Past.Moments)-1)].Deploy
	}
	return s.roles
}

// applyDeploy lets a real group's members keep their roles. Events would make
// the roles stale.
func (o *Options) applyDeploy(s *Case) {
	if s.Origin != nil && len(s.Origin.roles) > 0 && o.KeepRoles && len(s.Scenario.Events) == 0 {
		s.roles = s.Origin.roles
		s.roles.Show(s.Scenario.Group.Members)
	}
}
