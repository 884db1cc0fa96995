package strategy

import "slices"

// Names of optional data in a [Group], such as racks. They match the variable
// names in docs/reference/rules.md. Runtime measurements have separate
// names, such as [SignalLag].
const (
	InputGroupName   = "group.name"
	InputDraining    = "group.draining"
	InputInstanceID  = "member.instance"
	InputLabels      = "member.labels"
	InputMemberRack  = "member.rack"
	InputRacks       = "partition.racks"
	InputLeaderRacks = "partition.leader_rack"
	InputWeights     = "partition.weight"
)

// InputOptional precedes the name of a label, or "signal NAME", that an
// assignor has a default for. The client that runs the assignor then warns only
// if it can never supply that input, and a signal's source may leave out topics
// or members.
const InputOptional = "optional "

// InputUser is an optional interface for an [Assignor] that needs inputs, such
// as racks, that some clients or brokers do not provide. The code that runs the
// assignor warns once about each missing input.
type InputUser interface {
	// Inputs returns names such as [InputRacks], or "member.labels.tier" for
	// one label. It may be called concurrently with Assign, and must not block.
	Inputs() []string
}

// InputsOf returns the sorted names of the inputs that an assignor and its
// fallbacks need; see [InputUser].
func InputsOf(a Assignor) []string { return collectNames[InputUser](a, InputUser.Inputs) }

// collectNames calls list on an assignor and its fallbacks, and returns the
// names sorted and without duplicates.
func collectNames[T any](assignor Assignor, list func(T) []string) []string {
	var names []string
	if user, ok := As[T](assignor); ok {
		names = slices.Clone(list(user))
	}
	if fallback := fallbackIn(assignor); fallback != nil {
		names = append(names, collectNames(fallback.First, list)...) // First may have its own fallbacks
		for _, next := range fallback.Then {
			names = append(names, collectNames(next, list)...)
		}
	}

	slices.Sort(names)
	return slices.Compact(names)
}
