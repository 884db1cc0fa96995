package leader

// PolicyVersion returns the version that the member reports when it joins with
// an assignor, or "" if that assignor's policy cannot change.
func (p *Planner) PolicyVersion(assignorName string) string {
	return p.watches[assignorName].Reported()
}
