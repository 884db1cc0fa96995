package standard_test

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/internal/group/verdict"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategies/rules"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

var byHost = sticky.Assignor{Host: "host"}

const hostRules = "options: {host: host}\n"

// pod returns the members of one host, which read the given topics.
func pod(host string, size int, topics ...string) (members []strategy.Member) {
	for i := range size {
		members = append(members, strategy.Member{
			ID: fmt.Sprintf("%s-%d", host, i), Topics: topics, Labels: map[string]string{"host": host},
		})
	}
	return members
}

// fourthPod returns three pods of four members that own 24 partitions, and a
// fourth pod that owns none.
func fourthPod() *strategy.Group {
	group := &strategy.Group{Topics: []strategy.Topic{{Name: "t", Partitions: 24}}}
	for _, host := range []string{"a", "b", "c", "new"} {
		group.Members = append(group.Members, pod(host, 4, "t")...)
	}
	for m := range int32(12) {
		group.Members[m].Owned = []strategy.TopicPartitions{{Topic: "t", Partitions: []int32{2 * m, 2*m + 1}}}
	}
	return group
}

// hostedGroup draws a group with host labels and owners. Some groups have
// capacities, draining members, racks or different subscriptions.
func hostedGroup(seed int) *strategy.Group {
	random := rand.New(rand.NewPCG(uint64(seed), 1))
	group := &strategy.Group{}
	names := []string{"t", "u", "v"}[:1+random.IntN(3)]
	mixed := random.IntN(2) == 0
	for host := range 1 + random.IntN(5) {
		group.Members = append(group.Members, pod(fmt.Sprint("h", host), 1+random.IntN(4), names...)...)
	}

	for m := range group.Members {
		member := &group.Members[m]
		member.Rack = fmt.Sprint("r", random.IntN(2))
		if random.IntN(8) == 0 {
			member.Labels = nil
		}
		if mixed {
			member.Topics = names[random.IntN(len(names)):]
			member.Capacity = 1 + random.Int32N(3)
			member.Draining = random.IntN(8) == 0
		}
	}

	for _, name := range names {
		topic := strategy.Topic{Name: name, Partitions: random.Int32N(20)}
		owned := map[int][]int32{}
		for partition := range topic.Partitions {
			topic.Racks = append(topic.Racks, []string{fmt.Sprint("r", random.IntN(2))})
			owner := random.IntN(len(group.Members) + 1)
			owned[owner] = append(owned[owner], partition)
		}
		group.Topics = append(group.Topics, topic)
		for m := range group.Members {
			if list := owned[m]; list != nil {
				member := &group.Members[m]
				member.Owned = append(member.Owned, strategy.TopicPartitions{Topic: name, Partitions: list})
			}
		}
	}
	return group
}

// hostAssignors returns the ways to ask for even hosts.
func hostAssignors(t *testing.T) map[string]strategy.Assignor {
	t.Helper()
	within := byHost
	within.Within = strategy.ConstraintsFunc(func(table *strategy.Table) strategy.Constraints {
		eligible := func(member, partition int) bool { return member > 0 || table.Name(partition).Partition != 5 }
		return strategy.Constraints{Eligible: eligible}
	})
	return map[string]strategy.Assignor{
		"sticky":      byHost,
		"cooperative": strategy.Cooperative(byHost),
		"fallback":    quietFallback(byHost, sticky.Assignor{}),
		"within":      within,
		"rules":       ruled(t, hostRules),
		"eligible":    ruled(t, hostRules+"eligible: member.id != 'h0-0' || partition.number != 5"),
		"capacity":    strategy.Cooperative(ruled(t, hostRules+"capacity: \"member.id == 'h0-0' ? 3 : 1\"")),
	}
}

func settled(t *testing.T, by strategy.Assignor, group *strategy.Group) *simulation.Step {
	t.Helper()
	result, err := simulation.Run(t.Context(), &simulation.Scenario{Group: *group}, by.Name(), by)
	if err != nil {
		t.Fatal(err)
	}
	return &result.Steps[0]
}

// measuredFor measures an assignment as if the given assignor had made it.
func measuredFor(t *testing.T, by strategy.Assignor, step *simulation.Step) strategy.PolicyMetrics {
	t.Helper()
	table, err := strategy.Tabulate(step.Group)
	if err != nil {
		t.Fatal(err)
	}
	metrics, err := table.MeasureFor(t.Context(), by, &step.Assignment)
	if err != nil {
		t.Fatal(err)
	}
	return verdict.OwnMetrics(&metrics)
}

func TestMovesToFourthPodAreNeeded(t *testing.T) {
	for name, by := range hostAssignors(t) {
		got := settled(t, by, fourthPod()).Metrics
		if got.Voluntary != 6 || got.VoluntaryMinimum != 4 || got.Excess != 2 {
			t.Errorf("%s: plain metrics = %+v, want 6 moves, of which members need 4", name, got)
		}

		own := got.Policy
		if own.VoluntaryMinimum != 6 || own.Excess != 0 || own.Bound || !own.Known || own.Regret != 0 {
			t.Errorf("%s: Policy = %+v, want 6 needed moves and no regret", name, own)
		}
	}
}

func TestEvenHostsHaveNoExcessOrRegret(t *testing.T) {
	assignors := hostAssignors(t)
	for seed := range tune.Cases(8000) {
		for name, by := range assignors {
			step := settled(t, by, hostedGroup(seed))

			// Some groups get no verdict, with or without hosts.
			hostless := measuredFor(t, strategy.WithBalance(by, strategy.BalancesPartitions), step)
			if !hostless.Known || step.Metrics.Partitions == 0 {
				continue
			}

			own := verdict.OwnMetrics(&step.Metrics)
			if own.Excess != 0 || own.Regret != 0 || !own.Known || own.Bound {
				t.Fatalf("seed %d, %s: own metrics = %+v, want no excess and no regret", seed, name, own)
			}
		}
	}
}

func TestUnevenHostsAreNotBalanced(t *testing.T) {
	// Plain sticky leaves the hosts with 8, 8, 4 and 4, whose squares add up to
	// 160. The optimum is 144.
	own := measuredFor(t, byHost, settled(t, sticky.Assignor{}, fourthPod()))
	if !own.Known || own.Regret < 15.99 || own.Regret > 16.01 || own.VoluntaryMinimum != 6 {
		t.Errorf("own metrics = %+v, want a regret of 16 and 6 needed moves", own)
	}
}

// The solver ignores hosts if it has a tolerance, and so must the verdict.
func TestToleranceIgnoresHosts(t *testing.T) {
	by := sticky.Assignor{Host: "host", Tolerance: 1}
	for seed := range tune.Cases(1600) {
		step := settled(t, by, hostedGroup(seed))
		got := measuredFor(t, by, step)
		want := measuredFor(t, sticky.Assignor{Tolerance: 1}, step)
		if got != want {
			t.Fatalf("seed %d: own metrics = %+v, want %+v", seed, got, want)
		}
	}
}

// nestedPods returns pods of four members, each of which reads one topic fewer
// than the last. The members are even, and then another pod joins.
func nestedPods(t *testing.T, pods int) *strategy.Group {
	t.Helper()
	group := &strategy.Group{}
	var names []string
	for i := range pods {
		names = append(names, fmt.Sprintf("t%02d", i))
		group.Topics = append(group.Topics, strategy.Topic{Name: names[i], Partitions: 6})
	}
	for host := range pods {
		group.Members = append(group.Members, pod(fmt.Sprint("h", host), 4, names[host:]...)...)
	}

	before := settled(t, sticky.Assignor{}, group)
	for m := range group.Members {
		group.Members[m].Owned = before.Assignment.Members[group.Members[m].ID]
	}
	group.Members = append(group.Members, pod("new", 4, names...)...)
	return group
}

// With different subscriptions, the fewest moves are known only for a small
// group. Beyond that, the minimum is a lower bound and allows no verdict.
func TestMinimumForHostsIsExactOrBound(t *testing.T) {
	exact := sticky.Assignor{Host: "host", Budget: -1}
	for pods, bound := range map[int]bool{20: false, 60: true} {
		metrics := settled(t, exact, nestedPods(t, pods)).Metrics
		own := verdict.Of(&metrics)
		if !own.Even() || own.Bound != bound || (own.VoluntaryMinimum < metrics.Voluntary) != bound {
			t.Errorf("%d pods: metrics = %+v, want even hosts and Bound %t", pods, metrics, bound)
		}
	}
}

func TestRulesWithHostAssignAsSticky(t *testing.T) {
	by := ruled(t, hostRules)
	for seed := range tune.Cases(8000) {
		got := settled(t, by, hostedGroup(seed)).Assignment
		want := settled(t, byHost, hostedGroup(seed)).Assignment
		if !reflect.DeepEqual(got.Members, want.Members) {
			t.Fatalf("seed %d: assignment = %v, want %v", seed, got.Members, want.Members)
		}
	}
}

func TestRulesDeclareHostLabel(t *testing.T) {
	got := strategy.InputsOf(ruled(t, "options: {host: node}"))
	want := []string{strategy.InputLabels, strategy.InputLabels + ".node"}
	if !slices.Equal(got, want) {
		t.Errorf("InputsOf = %q, want %q", got, want)
	}
}

func TestRulesRefuseWhatHostCannotDo(t *testing.T) {
	const exact = "cannot be combined with host"
	refusals := map[string]string{
		hostRules + "weight: 2":               "weight: " + exact,
		hostRules + "prefer: 1":               "prefer: " + exact,
		hostRules + "together: 1":             "together: " + exact,
		hostRules + "limit: 1":                "limit: " + exact,
		hostRules + "balance: load":           "host: cannot be combined with balance: load",
		"options: {host: h, max_moves: 0}":    "max_moves: " + exact,
		"options: {host: h, tolerance: 0.1}":  "tolerance: " + exact,
		"options: {host: h, hysteresis: 0.1}": "hysteresis: " + exact,
		"options: {host: h, locality: true}":  "host: cannot be combined with locality",
		"options: {host: h, per_topic: true}": "host: cannot be combined with per_topic",
		"options: {host: true}":               "expected the name of a member label",
		"options: {host: ''}":                 "expected the name of a member label",
		"options: {host: null}":               "expected the name of a member label",
		"options: {host: [a]}":                "expected the name of a member label",
		"host: h":                             "options: {host: ...}",
	}

	for text, want := range refusals {
		_, err := rules.Parse("p.yaml", []byte("name: p\n"+text))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: error = %v, want it to contain %q", text, err, want)
		}
	}
}

// decidedByHosts counts the partitions whose explanation names the hosts.
func decidedByHosts(t *testing.T, by strategy.Assignor, group *strategy.Group) (n int) {
	t.Helper()
	step := settled(t, by, group)

	for partition := range group.Topics[0].Partitions {
		of := strategy.TopicPartition{Topic: "t", Partition: partition}
		explanation, err := strategy.Explain(t.Context(), by, group, &step.Assignment, of)
		if err != nil {
			t.Fatal(err)
		}
		if explanation.Decided == strategy.ObjectiveHosts {
			n++
		}
	}
	return n
}

func TestHostsExplainPlacements(t *testing.T) {
	// Only the host favours b-0 over a-1 for the partition without an owner.
	placing := &strategy.Group{
		Topics:  []strategy.Topic{{Name: "t", Partitions: 2}},
		Members: slices.Concat(pod("a", 2, "t"), pod("b", 1, "t")),
	}
	placing.Members[0].Owned = []strategy.TopicPartitions{{Topic: "t", Partitions: []int32{0}}}

	for _, by := range []strategy.Assignor{byHost, ruled(t, hostRules)} {
		if got := decidedByHosts(t, by, placing); got != 1 {
			t.Errorf("%s: partitions placed for the hosts = %d, want 1", by.Name(), got)
		}

		// Two members of the new pod get two partitions each. Without any one
		// of those four, the members would be as even.
		if got := decidedByHosts(t, by, fourthPod()); got != 4 {
			t.Errorf("%s: partitions moved for the hosts = %d, want 4", by.Name(), got)
		}
	}

	if got := decidedByHosts(t, sticky.Assignor{Host: "host", Tolerance: 1}, fourthPod()); got != 0 {
		t.Errorf("with a tolerance, partitions decided by hosts = %d, want 0", got)
	}
}
