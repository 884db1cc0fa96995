package solverinput

import (
	"fmt"
	"slices"

	"github.com/assignkit/assignkit/internal/balance"
	"github.com/assignkit/assignkit/strategy"
)

// HostsOrOthers is the reason for a placement that no single move explains. Its
// argument is the host label.
const HostsOrOthers = "Either balancing the hosts (by the label %s) takes priority, or other partitions move with it."

// Hosts returns [balance.Problem.Host] by a member label, or nil if the label's
// name is empty.
func Hosts(group *strategy.Group, label string) []int32 {
	if label == "" {
		return nil
	}
	return balance.NumberHosts(len(group.Members), func(member int) (string, bool) {
		name, known := group.Members[member].Labels[label]
		return name, known
	})
}

// ExplainHosts corrects a derived explanation, which looks only at members, for
// an assignor that then evens out their hosts. The group must be in canonical
// order. ExplainHosts reports whether the hosts decided the placement.
func ExplainHosts(explanation *strategy.Explanation, group *strategy.Group, label string) bool {
	holder := explanation.Holder()
	if holder == nil {
		return false
	}
	outranked := ruleOutByHosts(explanation, Hosts(group, label))
	if outranked == nil {
		return false
	}

	// If another member is still as good as the holder, the hosts did not settle
	// the choice. The derived reason then stands, unless they ruled out the
	// previous owner.
	isAsGood := func(c strategy.Candidate) bool { return c.Effect != "" && c.Effect != strategy.EffectWorse }
	if outranked.Member != explanation.Before && slices.ContainsFunc(explanation.Members, isAsGood) {
		return false
	}

	Decide(explanation, strategy.ObjectiveHosts,
		"%s has %s-%d so that the hosts (by the label %s) are even. %s",
		holder.Member, explanation.Topic, explanation.Partition, label, outranked.Says)
	return true
}

// ruleOutByHosts marks each member that is as good as the holder for balance,
// but would make the hosts less even. It returns one to quote, or nil. For a
// partition that moved, only the previous owner will do.
func ruleOutByHosts(explanation *strategy.Explanation, hosts []int32) (outranked *strategy.Candidate) {
	holder := explanation.Holder()
	from := slices.IndexFunc(explanation.Members, func(c strategy.Candidate) bool { return c.Member == holder.Member })
	counts := make([]int32, len(explanation.Members))
	for m := range counts {
		counts[m] = int32(explanation.Members[m].Partitions)
	}
	onHost := balance.HostLoads(hosts, counts)

	for m := range explanation.Members {
		candidate := &explanation.Members[m]
		sameHost := hosts[m] >= 0 && hosts[m] == hosts[from]
		if candidate.Effect != strategy.EffectSame || sameHost || onHost[m] < onHost[from] {
			continue
		}

		candidate.Effect = strategy.EffectWorse
		candidate.Says = fmt.Sprintf("If %s took %s-%d, its host would have %d and that of %s would have %d. "+
			"The hosts would be less even.",
			candidate.Member, explanation.Topic, explanation.Partition, onHost[m]+1, holder.Member, onHost[from]-1)
		if candidate.Member == explanation.Before || outranked == nil && explanation.Fate != strategy.FateMoved {
			outranked = candidate
		}
	}
	return outranked
}
