package preview

// A StepWatcher is an assignor that sees each step of a simulation as it ends.
// The simulation then need not hold every step's group, assignment and moves,
// which take memory in proportion to steps times partitions.
type StepWatcher[Step any] interface {
	// WatchStep gets the whole step, which it must not modify or retain.
	WatchStep(step *Step)
	// KeepsSteps reports whether the result must have all steps, whole or compact.
	// If not, it has only figures, except for the first step, the last and the
	// one before each deploy.
	KeepsSteps() bool
}
