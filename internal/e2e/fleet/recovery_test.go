//go:build kafka && python && unix

package fleet

import (
	"bytes"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/assignkit/assignkit/internal/testkit/kafkatest"
)

// These are the oldest and newest Kafka versions that the documentation names.
const oldestBroker, newestBroker = "4.0.0", "4.4.0"

// rackPolicy assigns partitions only if both replica racks and leader racks are
// known.
const rackPolicy = `name: gold
eligible: >
  "rack-0" in partition.racks && partition.leader_rack == "rack-0" &&
  (partition.topic != "payments" || member.labels.tier == "gold")
`

var (
	goldMember = member{name: "java", tier: "gold", capacity: 5, run: runOurs} // as in testdata/members.yaml
	// franz-go always requests a server-side assignor by name, so it decides
	// which assignor the group uses.
	votingMember = member{name: "franz", capacity: 1, run: runFranz}
)

func TestKafkaRecovery(t *testing.T) {
	t.Run("bad rules", func(t *testing.T) { testBadRules(t, "") })
	if !testing.Short() {
		t.Run("oldest broker", func(t *testing.T) { testBadRules(t, oldestBroker) })
		t.Run("newest broker", func(t *testing.T) { testBadRules(t, newestBroker) })
		t.Run("place and vote", testPlaceAndVote)
		t.Run("plugin", testPlugin)
	}
}

// tutorialGroup starts a broker that is set up as in the tutorial, but with
// invalid rules and the given changes. It returns a group without members.
func tutorialGroup(t *testing.T, p process, release string, changes map[string]string) *group {
	f := &fleet{policy: p.path("policy.yaml")}
	check(t, os.WriteFile(f.policy, []byte("eligible: ("), 0o600))
	properties := map[string]string{
		"group.consumer.assignors": "io.github.assignkit.BrokerAssignor",
		"assignkit.name":           "uniform",
		"assignkit.command":        p.path("assignctl"),
		"assignkit.strategy":       "rules:" + f.policy,
		"assignkit.members":        existing(t, "testdata/members.yaml"),
		"assignkit.brokers":        kafkatest.OwnAddr,
		"assignkit.timeout.ms":     "20000",

		"group.consumer.heartbeat.interval.ms": "200",
	}
	maps.Copy(properties, changes)
	f.cluster = kafkatest.Start(t,
		kafkatest.Config{Release: release, ClassPath: []string{jar(t)}, Properties: properties})
	f.client = f.cluster.Client()
	f.client.Create(t, "orders", orders)
	f.client.Create(t, "payments", payments)
	return &group{fleet: f, t: t, name: "billing", topics: []string{"orders", "payments"}, process: p, owners: owners{}}
}

// expect runs an "assignctl group" command, and checks its exit code and
// output.
func (g *group) expect(args string, code int, want string) {
	g.t.Helper()
	cmd := exec.CommandContext(g.t.Context(), g.process.path("assignctl"),
		strings.Fields("group "+args+" --brokers "+g.cluster.Addrs()[0])...)
	if out, err := cmd.CombinedOutput(); cmd.ProcessState.ExitCode() != code || !bytes.Contains(out, []byte(want)) {
		g.t.Fatalf("group %s: %v\n%s\nwant exit code %d and %q", args, err, out, code, want)
	}
}

func testBadRules(t *testing.T, release string) {
	g := tutorialGroup(t, newProcess(t), release, nil)
	g.start(goldMember)
	g.start(votingMember)
	g.await("both members", g.stable, nil)
	g.expect("check", 3, "fix:  assignctl group reassign billing --brokers=")
	g.expect("reassign billing --retry 0", 3, "still has partitions without an owner")

	check(t, os.WriteFile(g.policy, []byte(rackPolicy), 0o600))
	g.expect("reassign billing --retry 2m", 0, "every partition has an owner")
	g.await("shares by capacity", g.balanced, nil)
}

func testPlaceAndVote(t *testing.T) {
	g := tutorialGroup(t, newProcess(t), "", map[string]string{
		"assignkit.unowned": "place", "assignkit.name": "assignkit",
		"group.consumer.assignors": "io.github.assignkit.BrokerAssignor,uniform",
	})
	g.start(goldMember)
	g.await("owners in spite of the rules", g.balanced, nil)
	g.expect("check --expect-assignor assignkit", 0, "0 findings")

	g.start(member{name: "franz", tier: "gold", run: runFranz})
	g.await("both members", g.stable, nil)
	g.expect("check --expect-assignor assignkit", 3, "uses the assignor uniform, not assignkit")
	if !strings.Contains(read(t, g.cluster.Log(0)), "take its group off the policy") {
		t.Error("the broker did not warn about its list of assignors")
	}
}

// testPlugin kills a plugin whose start-up takes longer than the broker's
// assignment timeout.
func testPlugin(t *testing.T) {
	p := newProcess(t)
	check(t, os.Symlink(p.path("assignctl"), p.path("plugin")))
	script := fmt.Sprintf("#!/bin/sh\n/bin/sleep 4\necho $$ >%q\nexec %q\n", p.path("pid"), p.path("plugin"))
	check(t, os.WriteFile(p.path("assignor-slow"), []byte(script), 0o700))
	lock := exec.Command(p.path("assignctl"), "plugin", "lock", "--start-timeout=1m", p.path("assignor-slow"))
	lock.Stderr = t.Output()
	check(t, lock.Run())
	check(t, os.Remove(p.path("pid")))
	g := tutorialGroup(t, p, "", map[string]string{
		"assignkit.timeout.ms": "4000",
		"assignkit.strategy":   "plugin:slow?timeout=30000&fallback=roundrobin&lock=" + p.path("assignors.lock"),
	})
	var pid int
	started := func() bool {
		text, _ := os.ReadFile(p.path("pid"))
		pid, _ = strconv.Atoi(string(bytes.TrimSpace(text)))
		return pid > 0
	}
	kill := func() {
		check(t, os.Remove(p.path("pid")))
		check(t, syscall.Kill(pid, syscall.SIGKILL))
	}
	g.await("the plugin", started, nil)
	g.start(goldMember)
	g.await("the first assignment", g.balanced, g.visit)
	kill()
	g.await("a restart without a call", started, nil)
	g.start(member{name: "other", tier: "gold", capacity: 1, run: runOurs})
	g.await("the plugin's shares by capacity", g.balanced, g.visit)

	check(t, os.Remove(p.path("plugin")))
	kill()
	g.start(member{name: "third", tier: "gold", run: runOurs})
	g.await("the fallback's shares", func() bool { return len(g.snapshot().of("third")) > 0 }, nil)
}
