//go:build kafka && python && unix

package fleet

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/testkit/kafkatest"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/plugin"
	"github.com/assignkit/assignkit/strategies/rules"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

const (
	oldestClient   = "2.8.0"
	clientAssignor = "partition.assignment.strategy=io.github.assignkit.ClientAssignor"
)

// A javaGroup is a classic group whose Java members all use the same version of
// kafka-clients.
type javaGroup struct {
	*group
	clients string // path of the kafka-clients jar, or "" for the broker's version
}

func TestKafkaJavaClients(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	runTool(t, "mvn", "-q", "-B", "dependency:copy", "-Dartifact=org.apache.kafka:kafka-clients:"+oldestClient,
		"-DoutputDirectory="+dir)
	f := &fleet{policy: existing(t, "testdata/policy.yaml")}
	f.rules = "rules:" + f.policy
	f.cluster = kafkatest.Start(t, kafkatest.Config{ClassPath: []string{jar(t), compile(t, "Member.java")}})
	f.client = f.cluster.Client()
	f.client.Create(t, "orders", orders)
	f.client.Create(t, "payments", payments)
	cases := []struct {
		name string
		run  func(javaGroup)
	}{
		{"restart", javaGroup.testRestart}, {"plugin", javaGroup.testPlugin}, {"edit", javaGroup.testEdit},
		{"idle", javaGroup.testIdleRestart},
		{"conversion", javaGroup.testConversion}, {"beside range", javaGroup.testBesideRange},
	}
	for version, clients := range map[string]string{
		oldestClient: filepath.Join(dir, "kafka-clients-"+oldestClient+".jar"), kafkatest.Version: "",
	} {
		for _, c := range cases[:tune.Cases(len(cases))] {
			t.Run(version+" "+c.name, func(t *testing.T) {
				c.run(javaGroup{&group{
					fleet: f, t: t, name: t.Name(), classic: true, topics: []string{"orders", "payments"},
					process: newProcess(t), owners: owners{},
				}, clients})
			})
		}
	}
}

func runTool(t *testing.T, name string, args ...string) {
	t.Helper()
	if out, err := exec.CommandContext(t.Context(), name, args...).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", name, err, out)
	}
}

// startJava starts a Java member with the label tier=gold. The given properties
// override the defaults.
func (g javaGroup) startJava(name string, properties ...string) (kill func()) {
	run := func(ctx context.Context, _ *group, m member) error {
		cmd := g.cluster.Java("Member", slices.Concat(g.arguments(m), []string{
			clientAssignor, "assignkit.command=" + g.process.path("assignctl"), "assignkit.strategy=" + g.spec(),
			"assignkit.labels=tier=gold", "assignkit.timeout.ms=30000", "heartbeat.interval.ms=200",
			"session.timeout.ms=120000",
		}, properties)...)
		if i := slices.Index(cmd.Args, "-cp") + 1; g.clients != "" {
			cmd.Args[i] = g.clients + ":" + cmd.Args[i]
			cmd.Args = slices.DeleteFunc(cmd.Args, func(arg string) bool { return strings.Contains(arg, "Archive") })
		}
		return g.runCommand(ctx, m, cmd)
	}
	leave := g.start(member{name: name, tier: "gold", capacity: 1, run: run})
	return func() {
		leave()
		g.mu.Lock()
		defer g.mu.Unlock()
		maps.DeleteFunc(g.owners, func(_ strategy.TopicPartition, owner string) bool { return owner == name })
	}
}

func (g javaGroup) testRestart() {
	kill := g.startJava("a", "group.instance.id=a")
	g.await("all partitions", g.balanced, nil)
	kill()
	g.startJava("a", "group.instance.id=a", "assignkit.labels=tier=silver")
	g.await("an assignment without payments", func() bool {
		list, err := g.client.Admin.DescribeConsumerGroups([]string{g.name})
		check(g.t, err)
		for _, m := range list[0].Members {
			a, _ := m.GetMemberAssignment()
			return a != nil && len(a.Topics) == 1 && len(g.snapshot()) == orders
		}
		return false
	}, nil)
}

// testEdit changes the rules of a running member, and takes that back.
func (g javaGroup) testEdit() {
	path := g.process.path("edited.yaml")
	edit := func(text string) { check(g.t, os.WriteFile(path, []byte("name: edited\n"+text), 0o600)) }
	edit("")
	spec := "assignkit.strategy=rules:" + path + "?cooperative"
	g.startJava("a", spec)
	g.startJava("b", spec, "assignkit.labels=tier=silver")
	g.await("equal shares", g.balanced, nil)
	edit(`eligible: member.labels.tier == "gold"`)
	g.await("all partitions on the gold member", func() bool {
		owned := g.snapshot().of("a")
		return len(owned["orders"]) == orders && len(owned["payments"]) == payments
	}, nil)
	edit("")
	g.await("equal shares again", g.balanced, nil)
}

// testIdleRestart restarts an idle static follower with a label that makes it
// eligible for partitions. The broker rebalances for a follower only if its
// subscription has changed.
func (g javaGroup) testIdleRestart() {
	g.topics = []string{"payments"}
	g.startJava("leader")
	g.await("the leader", g.stable, nil)
	kill := g.startJava("a", "group.instance.id=a", "assignkit.labels=tier=silver")
	g.await("the follower", g.stable, nil)
	kill()
	g.startJava("a", "group.instance.id=a")
	g.await("its share", func() bool { return len(g.snapshot().of("a")["payments"]) == payments/2 }, nil)
}

// testBesideRange checks that Java members keep their partitions when
// RangeAssignor makes them eager. It runs once with a Java leader, and once
// with an assignkit consumer as leader.
func (g javaGroup) testBesideRange() {
	policy, err := rules.Open(g.policy, nil)
	check(g.t, err)
	ledByOurs := javaGroup{&group{
		fleet: g.fleet, t: g.t, name: g.name + "-ours", classic: true, topics: g.topics, process: g.process,
		assignor: strategy.Cooperative(policy), owners: owners{},
	}, g.clients}
	ledByOurs.start(member{name: newcomer, tier: "gold", capacity: 1, run: runOurs})
	ledByOurs.await("the leader", ledByOurs.balanced, nil)
	for _, g := range []javaGroup{g, ledByOurs} {
		for _, name := range []string{"b", "c", "a"} {
			before := g.snapshot()
			g.startJava(name, clientAssignor+",org.apache.kafka.clients.consumer.RangeAssignor")
			g.await("equal shares", g.balanced, nil)
			for p, owner := range g.snapshot() {
				if owner != name && owner != before[p] {
					g.t.Errorf("%s: %v moved from %s to %s when %s joined", g.name, p, before[p], owner, name)
				}
			}
		}
	}
}

func (g javaGroup) testConversion() {
	converts := func() bool {
		join := kmsg.NewPtrConsumerGroupHeartbeatRequest()
		join.Group = g.name
		join.MemberID = "visitor"
		join.RebalanceTimeoutMillis = 1000
		join.SubscribedTopicNames = []string{"none"}
		join.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
		r, err := kafkatest.AskCoordinator[*kmsg.ConsumerGroupHeartbeatResponse](g.t.Context(), g.client, g.name, join)
		check(g.t, err)
		return r.ErrorCode == 0
	}
	for _, conversion := range []string{"refuse", "allow"} {
		g.name += "-" + conversion
		properties := []string{"assignkit.conversion=" + conversion}
		if conversion == "allow" { // by default, only a static member blocks conversion
			properties = append(properties, "group.instance.id=a")
		}
		kill := g.startJava("a", properties...)
		g.await("all partitions", g.balanced, nil)
		if got := converts(); got != (conversion == "allow") {
			g.t.Errorf("with %s, the group converted: %t", conversion, got)
		}
		kill()
	}
}

// A witness is a plugin that creates a file for each OnAssignment call.
type witness struct {
	dir     process
	version string
}

func init() {
	if len(os.Args) == 4 && os.Args[1] == "witness" {
		plugin.Serve(witness{process(os.Args[2]), os.Args[3]})
		os.Exit(0)
	}
}

func (witness) Name() string { return "witness" }

func (w witness) UserData([]string) ([]byte, error) { return []byte(w.version), nil }

func (w witness) OnAssignment(r strategy.Received) {
	os.WriteFile(w.dir.path(fmt.Sprintf("%s got %d [%s]", w.version, len(r.Partitions), r.UserData)), nil, 0o600)
}

func (w witness) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	a, err := sticky.Assignor{}.Assign(ctx, g)
	a.UserData = map[string][]byte{}
	for _, m := range g.Members {
		if strings.HasPrefix(m.ID, "java-") && w.version == "broken" {
			return a, errors.New("broken")
		} else if strings.HasPrefix(m.ID, "java-") { // skip the members of the plugin's self-test
			a.UserData[m.ID] = append([]byte("echo "), m.UserData...)
		}
	}
	return a, err
}

// testPlugin replaces a failing plugin with a working one. The jar must then
// start a rebalance by itself.
func (g javaGroup) testPlugin() {
	p := g.process
	self, err := os.Executable()
	check(g.t, err)
	install := func(version string) {
		script := fmt.Appendf(nil, "#!/bin/sh\nexec %q witness %q %s\n", self, p, version)
		check(g.t, os.WriteFile(p.path("assignor-witness"), script, 0o700))
		runTool(g.t, p.path("assignctl"), "plugin", "lock", "--lock", p.path("lock"), p.path("assignor-witness"))
	}
	install("broken")
	g.startJava("java", "assignkit.strategy=plugin:witness?cooperative&lock="+p.path("lock"))
	g.await("the last resort", func() bool { return p.struck("broken got 2 []") }, nil)
	install("mended")
	g.await("the new plugin's user data", func() bool { return p.struck("mended got 2 [echo mended]") }, nil)
}
