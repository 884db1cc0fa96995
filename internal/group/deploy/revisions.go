package deploy

// Revisions counts a group's members by revision, which may be "".
type Revisions map[string]int

// roundsPerMember allows for a successor's join, its predecessor's drain, and a
// hand-over in two parts.
const roundsPerMember = 6

// RebalancesSince returns how many rebalances the progress of a deploy
// explains. A member that keeps crashing makes no progress.
func (r Revisions) RebalancesSince(before Revisions) int {
	gained, lost := 0, 0
	for revision, n := range r {
		gained += max(n-before[revision], 0)
	}
	for revision, n := range before {
		lost += max(n-r[revision], 0)
	}

	if len(before) == 0 || len(before) == 1 && len(r) <= 1 && min(gained, lost) == 0 {
		return 0 // the group only changed its size
	}
	return roundsPerMember * max(gained, lost)
}
