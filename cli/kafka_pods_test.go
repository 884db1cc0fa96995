//go:build kafka

package cli

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/assignkit/assignkit/internal/testkit/kafkatest"
	"github.com/assignkit/assignkit/internal/testkit/tune"
)

// A preview has one rebalance for each pod, but a real pod's members may join
// or leave in several. With these sizes, the settled group shows no difference.
// Range and round robin depend only on the members. Under sticky, a newcomer
// gets 2 partitions in any group of 9 to 12, and 1 in any group of 13 to 16, so
// it never takes one that it must pass on. The test compares only settled
// states.
const (
	podSize       = 4
	podPartitions = 24
)

// testPods previews a join, a crash and a deploy of whole pods in Java groups.
// It then makes each change, and compares the settled group with the preview.
func (s *suite) testPods(t *testing.T) {
	folder, classPath, err := kafkatest.Compile(t.Context(), "Members.java", membersSource)
	t.Cleanup(func() { _ = os.RemoveAll(folder) })
	if err != nil {
		t.Fatal(err)
	}

	groups := []*podGroup{
		{model: "range-even", class: "RangeAssignor", byID: true},
		{model: "cooperative-sticky", class: "CooperativeStickyAssignor"},
	}
	if tune.IsLong() {
		groups = append(groups, &podGroup{model: "roundrobin", class: "RoundRobinAssignor", byID: true})
	}

	var running sync.WaitGroup
	for _, group := range groups {
		group.suite = s
		group.classPath = classPath
		group.name = "pods-" + group.model
		group.pods = map[string]*javaPod{}
		running.Go(func() { t.Run(group.model, group.run) })
	}
	running.Wait()
}

// A podGroup is a group of Java consumers, with a JVM for each pod.
type podGroup struct {
	model string // the strategy that models the Java assignor
	class string
	byID  bool // the assignment depends only on the order of member ids

	suite     *suite
	classPath string
	name      string // of the group and of its topic
	pods      map[string]*javaPod
	owners    map[string]string // as the group last settled
}

type javaPod struct {
	process *os.Process
	input   io.Writer
	members []string
}

// A podChange is the difference between two settled states of a group.
type podChange struct {
	moves  int
	forced int   // the moves from members that left
	loads  []int // of the members afterwards, sorted
}

// A podPreview is a result of "assignctl simulate -o json".
type podPreview struct {
	Hosts struct {
		After map[string]struct{ Partitions int }
	}
	Total struct {
		Minimum int `json:"voluntary_minimum"`
	}
	Chance *struct {
		All   bool
		Moves struct{ Min, Max int }
	}
	Steps []podStep
}

type podStep struct {
	Event      string
	Assignment map[string]map[string][]int32
	Moved      []struct{ Kind string }
}

func (g *podGroup) run(t *testing.T) {
	g.suite.outside.Create(t, g.name, podPartitions)

	// Only the pod that will crash has a short session, so that a busy machine
	// does not expire the others. Brokers allow none shorter by default.
	g.start(t, "a")
	g.start(t, "b")
	g.start(t, "c", "session.timeout.ms=6000")

	g.checkJoin(t, "d")
	g.checkLeave(t, "c", g.kill)
	g.checkDeploy(t)
}

// checkJoin previews a new pod, starts it, and compares the two.
func (g *podGroup) checkJoin(t *testing.T, name string) podChange {
	before := g.export(t)

	// --pods N may put other members together than the JVMs do, which makes no
	// difference to a join.
	event := []string{"--join", fmt.Sprint(podSize, ",host=", name)}
	previews := map[string]*podPreview{
		"hosts":  g.previewByHosts(t, before, event...),
		"--pods": g.previewByCount(t, event...),
	}

	got := g.start(t, name)
	podLoad := 0
	for _, owner := range g.owners {
		if slices.Contains(g.pods[name].members, owner) {
			podLoad++
		}
	}

	for source, preview := range previews {
		what := fmt.Sprintf("join of %s, by %s", name, source)
		compareLoads(t, what, got, preview.Steps[1].change())
		compareMoves(t, what, got, preview)
		if want := preview.Hosts.After[name].Partitions; podLoad != want {
			t.Errorf("%s: the pod has %d partitions, want %d", what, podLoad, want)
		}
	}

	// Given the ids that the broker chose, nothing is left to chance.
	if g.byID {
		newcomers := strings.Join(g.pods[name].members, ",")
		want := g.previewByHosts(t, before, "--join", newcomers).Steps[1].owners()
		if !maps.Equal(g.owners, want) {
			t.Errorf("join of %s, by ids: owners = %v, want %v", name, g.owners, want)
		}
	}
	return got
}

// checkLeave previews the loss of a pod, ends the pod, and compares the two.
func (g *podGroup) checkLeave(t *testing.T, name string, end func(*testing.T, string) podChange) podChange {
	preview := g.previewByHosts(t, g.export(t), "--leave", name)
	got := end(t, name)

	what := "leave of " + name
	compareLoads(t, what, got, preview.Steps[1].change())
	compareMoves(t, what, got, preview)

	// All remaining ids were known, so even the owners are predictable.
	if want := preview.Steps[1].owners(); g.byID && !maps.Equal(g.owners, want) {
		t.Errorf("%s: owners = %v, want %v", what, g.owners, want)
	}
	return got
}

// checkDeploy previews a rolling deploy, and then replaces the pods in the
// preview's order.
func (g *podGroup) checkDeploy(t *testing.T) {
	byHosts := g.previewByHosts(t, g.export(t), "--deploy", "*")
	byCount := g.previewByCount(t, "--deploy", "*")

	var changes []podChange
	for _, step := range byHosts.Steps {
		if _, name, leaves := strings.Cut(step.Event, ": leave "); leaves {
			changes = append(changes, g.checkLeave(t, name, g.stop))
			changes = append(changes, g.checkJoin(t, name))
		}
	}
	if want := 2 * len(g.pods); len(changes) != want {
		t.Fatalf("the deploy has %d steps, want %d: a leave and a join for each pod", len(changes), want)
	}

	// The span of a whole deploy is only a sample of the orders of ids. Where
	// the order matters, checkLeave and checkJoin have compared the moves.
	for source, preview := range map[string]*podPreview{"hosts": byHosts, "--pods": byCount} {
		steps := preview.Steps[1:]
		if len(steps) != len(changes) {
			t.Fatalf("deploy by %s: the preview has %d steps, want %d", source, len(steps), len(changes))
		}

		for i, step := range steps {
			what := fmt.Sprintf("%s, by %s", step.Event, source)
			want := step.change()
			compareLoads(t, what, changes[i], want)
			if !g.byID && changes[i].moves != want.moves {
				t.Errorf("%s: Kafka made %d moves, want %d", what, changes[i].moves, want.moves)
			}
		}
	}
}

// compareLoads checks the figures that no order of member ids changes.
func compareLoads(t *testing.T, what string, got, want podChange) {
	t.Helper()
	if !slices.Equal(got.loads, want.loads) {
		t.Errorf("%s: loads = %v, want %v", what, got.loads, want.loads)
	}
	if got.forced != want.forced {
		t.Errorf("%s: Kafka made %d forced moves, want %d", what, got.forced, want.forced)
	}
}

// compareMoves checks the number of moves against the preview of one event.
func compareMoves(t *testing.T, what string, got podChange, preview *podPreview) {
	t.Helper()
	var least, most int
	switch chance := preview.Chance; {
	case chance == nil:
		least = len(preview.Steps[1].Moved)
		most = least
	case chance.All:
		least, most = chance.Moves.Min, chance.Moves.Max
	default:
		// A sample of the orders of ids may miss the real one.
		least, most = preview.Total.Minimum, podPartitions
	}

	t.Logf("%s: %d moves, allowed %d to %d", what, got.moves, least, most)
	if got.moves < least || got.moves > most {
		t.Errorf("%s: Kafka made %d moves, want %d to %d", what, got.moves, least, most)
	}
}

// export describes the live group in JSON, with the pods' names as hosts. All
// JVMs connect from one address, so the broker cannot tell them apart.
func (g *podGroup) export(t *testing.T) string {
	t.Helper()
	group := *decoded[map[string]any](t, g.suite.ok(t, "group", "describe", g.name, "-o", "json"))
	for _, entry := range group["members"].([]any) {
		member := entry.(map[string]any)
		member["host"] = g.podOf(member["id"].(string))
	}

	document, err := json.Marshal(group)
	if err != nil {
		t.Fatal(err)
	}
	return string(document)
}

// previewByHosts previews an event on a group that export has described.
func (g *podGroup) previewByHosts(t *testing.T, document string, event ...string) *podPreview {
	t.Helper()
	args := append([]string{"simulate", "--import", "-", "-s", g.model, "-o", "json"}, event...)
	return parsePreview(t, runMain(t.Context(), document, args...))
}

// previewByCount previews an event on the live group, given only the number of
// its pods.
func (g *podGroup) previewByCount(t *testing.T, event ...string) *podPreview {
	t.Helper()
	count := strconv.Itoa(len(g.pods))
	args := append([]string{"simulate", g.name, "--pods", count, "-s", g.model, "-o", "json"}, event...)
	return parsePreview(t, g.suite.run(t, args...))
}

// parsePreview parses the output of simulate. The model must reproduce the
// group's assignment, and so move nothing at the start.
func parsePreview(t *testing.T, output answer) *podPreview {
	t.Helper()
	if output.code != 0 {
		t.Fatalf("simulate: exit code %d, want 0: %s", output.code, output.errs)
	}

	preview := &decoded[struct{ Results []podPreview }](t, output.out).Results[0]
	if moves := len(preview.Steps[0].Moved); moves != 0 {
		t.Fatalf("the preview moves %d partitions at the start, want 0", moves)
	}
	return preview
}

// start runs a pod, and waits until its members have their partitions.
func (g *podGroup) start(t *testing.T, name string, settings ...string) podChange {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "java", "-Xmx128m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1",
		"-cp", g.classPath, "Members", g.suite.Addrs()[0])
	input, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() }) // cancelling the test's context has killed the process

	// An empty client id selects Java's default, consumer-GROUP-N.
	settings = append(settings, "client.id=", "group.id="+g.name, "heartbeat.interval.ms=300",
		"partition.assignment.strategy=org.apache.kafka.clients.consumer."+g.class)
	for i := range podSize {
		fmt.Fprintln(input, "join", i, g.name, strings.Join(settings, " "))
	}

	pod := &javaPod{process: cmd.Process, input: input}
	g.pods[name] = pod
	change := g.settle(t)

	// The broker makes up the ids, so the pod's members are those of no other.
	for _, owner := range g.owners {
		if g.podOf(owner) == "" {
			pod.members = append(pod.members, owner)
		}
	}
	return change
}

// stop closes a pod's consumers, which leave the group, and then ends its JVM.
func (g *podGroup) stop(t *testing.T, name string) podChange {
	t.Helper()
	pod := g.remove(t, name)
	for i := range podSize {
		fmt.Fprintln(pod.input, "leave", i)
	}

	change := g.settle(t)
	if err := pod.process.Kill(); err != nil {
		t.Fatal(err)
	}
	return change
}

// kill sends SIGKILL to a pod, and waits until its sessions have expired.
func (g *podGroup) kill(t *testing.T, name string) podChange {
	t.Helper()
	pod := g.remove(t, name)
	if err := pod.process.Kill(); err != nil {
		t.Fatal(err)
	}
	return g.settle(t)
}

func (g *podGroup) remove(t *testing.T, name string) *javaPod {
	t.Helper()
	pod, ok := g.pods[name]
	if !ok {
		t.Fatalf("pod = %q, want one of %q", name, slices.Sorted(maps.Keys(g.pods)))
	}

	delete(g.pods, name)
	return pod
}

// settle waits until the running pods own all partitions, and returns what
// changed since the last call.
func (g *podGroup) settle(t *testing.T) podChange {
	t.Helper()
	before := g.owners
	g.owners = g.suite.settledWith(t, g.name, podSize*len(g.pods), podPartitions).owners()

	change := podChange{moves: changedOwners(before, g.owners), loads: sortedLoads(g.owners)}
	for _, owner := range before {
		if g.podOf(owner) == "" {
			change.forced++
		}
	}
	return change
}

// podOf returns the name of the running pod that has a member, or "".
func (g *podGroup) podOf(member string) string {
	for name, pod := range g.pods {
		if slices.Contains(pod.members, member) {
			return name
		}
	}
	return ""
}

// owners returns each partition's owner, keyed by "TOPIC:N".
func (s podStep) owners() map[string]string {
	owners := map[string]string{}
	for member, topics := range s.Assignment {
		for topic, partitions := range topics {
			for _, partition := range partitions {
				owners[fmt.Sprint(topic, ":", partition)] = member
			}
		}
	}
	return owners
}

func (s podStep) change() podChange {
	change := podChange{moves: len(s.Moved), loads: sortedLoads(s.owners())}
	for _, move := range s.Moved {
		if move.Kind == "forced" {
			change.forced++
		}
	}
	return change
}
