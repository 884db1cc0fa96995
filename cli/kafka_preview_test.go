//go:build kafka

package cli

import (
	_ "embed"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/assignkit/assignkit/internal/testkit/kafkatest"
	"github.com/assignkit/assignkit/internal/testkit/tune"
)

//go:embed testdata/Members.java
var membersSource []byte

// TestKafkaOperator runs the commands "simulate" and "group check" against one
// broker.
func TestKafkaOperator(t *testing.T) {
	s := startSuite(t, kafkatest.Config{
		Users: map[string]string{"bob": "secret"},
		Properties: map[string]string{
			"authorizer.class.name":                    "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
			"super.users":                              "User:ANONYMOUS",
			"group.consumer.heartbeat.interval.ms":     "300",
			"group.consumer.min.heartbeat.interval.ms": "300",
		},
	})
	t.Run("check", s.testCheck)
	t.Run("previews", s.testPreviews)
	t.Run("chance", s.testChance)
	t.Run("pods", s.testPods)
	if tune.IsLong() {
		t.Run("lag", s.testLag)
	}
}

// javaMembers starts testdata/Members.java and returns its input.
func (s *suite) javaMembers(t *testing.T) io.Writer {
	t.Helper()
	folder, classPath, err := kafkatest.Compile(t.Context(), "Members.java", membersSource)
	t.Cleanup(func() { _ = os.RemoveAll(folder) })
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), "java", "-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1",
		"-cp", classPath, "Members", s.Addrs()[0])
	in, err := cmd.StdinPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() }) // cancelling the test's context has killed the process
	return in
}

// testPreviews predicts the assignment after a change to a group of Java
// members. It then makes the change, and compares the real assignment with the
// prediction.
func (s *suite) testPreviews(t *testing.T) {
	java := s.javaMembers(t)
	const classic = "heartbeat.interval.ms=300 partition.assignment.strategy=org.apache.kafka.clients.consumer."
	var running sync.WaitGroup
	for _, g := range []previewedGroup{
		{model: "range-even", config: classic + "RangeAssignor", exact: true},
		{model: "roundrobin", config: classic + "RoundRobinAssignor", exact: true},
		{model: "cooperative-sticky", config: classic + "CooperativeStickyAssignor"},
		{model: "uniform", config: "group.protocol=consumer"},
		// Member ids are random under this protocol; instance ids give a known order.
		{model: "broker-range", config: "group.protocol=consumer group.remote.assignor=range group.instance.id=NAME",
			exact: true},
	} {
		running.Go(func() { t.Run(g.model, func(t *testing.T) { g.run(t, s, java) }) })
	}
	running.Wait()
}

type previewedGroup struct {
	model  string // the strategy that models the Java assignor; also used as the group's name
	config string
	exact  bool // the model predicts each partition's owner
}

func (g previewedGroup) run(t *testing.T, s *suite, java io.Writer) {
	topics := []string{g.model + ".a", g.model + ".b", g.model + ".c"}
	for i, n := range []int32{7, 7, 4} {
		s.outside.Create(t, topics[i], n)
	}
	name := func(i int) string { return fmt.Sprint("worker-", g.model, "-", i) } // sorts after member-1
	join := func(i int) {
		config := strings.ReplaceAll(g.config, "NAME", name(i))
		fmt.Fprintln(java, "join", name(i), strings.Join(topics, ","), "group.id="+g.model, config)
	}
	for i := range 4 {
		join(i)
	}
	now := s.settledWith(t, g.model, 4, 18)
	leaver := now.Members[slices.IndexFunc(now.Members, func(m describedMember) bool { return m.ClientID == name(1) })]
	for _, step := range []struct {
		flags               []string
		change              func()
		members, partitions int
	}{
		{[]string{"--join", "1"}, func() { join(4) }, 5, 18},
		{[]string{"--leave", leaver.ID}, func() { fmt.Fprintln(java, "leave", name(1)) }, 4, 18},
		{[]string{"--grow", topics[0] + "=12"}, func() {
			if err := s.outside.Admin.CreatePartitions(topics[0], 12, nil, false); err != nil {
				t.Error(err)
			}
		}, 4, 23},
	} {
		results := decoded[simulated](t,
			s.ok(t, append([]string{"simulate", g.model, "-o", "json"}, step.flags...)...)).Results
		if len(results) != 2 || results[0].Strategy != "sticky" || results[1].Strategy != g.model ||
			!results[1].Own.Reproduces || results[1].Own.Approximate {
			t.Fatalf("%v: %+v", step.flags, results)
		}
		predicted, before := results[1].Steps[1], now.owners()
		step.change()
		now = s.settledWith(t, g.model, step.members, step.partitions)
		moves, actual := 0, now.owners()
		for partition, owner := range before {
			if actual[partition] != owner {
				moves++
			}
		}
		owners := map[string]string{}
		for member, assignment := range predicted.Assignment {
			if member == "member-1" {
				i := slices.IndexFunc(now.Members, func(m describedMember) bool { return m.ClientID == name(4) })
				member = now.Members[i].ID
			}
			for topic, partitions := range assignment {
				for _, p := range partitions {
					owners[fmt.Sprint(topic, ":", p)] = member
				}
			}
		}
		t.Logf("%v: loads %v, %d moves", step.flags, sortedLoads(actual), moves)
		if !slices.Equal(sortedLoads(owners), sortedLoads(actual)) || len(predicted.Moved) != moves ||
			g.exact && !maps.Equal(owners, actual) {
			t.Errorf("%v: predicted %d moves to\n%v\nKafka made %d to\n%v", step.flags, len(predicted.Moved), owners,
				moves, actual)
		}
	}
}

// settledWith waits until a group is stable, with all of its partitions owned.
func (s *suite) settledWith(t *testing.T, group string, members, partitions int) (d *described) {
	t.Helper()
	eventually(t, func() bool {
		d = s.settled(t, group, members)
		return len(d.owners()) == partitions
	}, func() string { return fmt.Sprintf("%+v", d) })
	return d
}

func sortedLoads(owners map[string]string) []int {
	loads := map[string]int{}
	for _, member := range owners {
		loads[member]++
	}
	return slices.Sorted(maps.Values(loads))
}
