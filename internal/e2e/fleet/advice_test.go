//go:build kafka && python && unix

package fleet

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/testkit/kafkatest"
)

const (
	advisedTopics = "left,right" // of advisedSize partitions each
	advisedSize   = 4

	javaPackage  = "org.apache.kafka.clients.consumer."
	javaProperty = "partition.assignment.strategy=" + javaPackage
)

// An advisedGroup is a group of one client, with its default client ID.
type advisedGroup struct {
	t       *testing.T
	cluster *kafkatest.Cluster
	name    string
	process process
}

// TestKafkaAdvice pastes each line that assignctl advises into the real client.
func TestKafkaAdvice(t *testing.T) {
	t.Parallel()
	classPath := []string{compile(t, "Member.java"), compileWorker(t)}
	cluster := kafkatest.Start(t, kafkatest.Config{ClassPath: classPath})
	for topic := range strings.SplitSeq(advisedTopics, ",") {
		cluster.Client().Create(t, topic, advisedSize)
	}
	newGroup := func(t *testing.T) advisedGroup {
		t.Helper()
		name := strings.NewReplacer("/", "-", "_", "-").Replace(t.Name())
		return advisedGroup{t: t, cluster: cluster, name: name, process: newProcess(t)}
	}

	for _, from := range []string{"Range", "RoundRobin"} {
		for _, test := range []struct {
			client string
			start  func(g advisedGroup, line string) (stop func())
			line   string // selects the present strategy
			want   string // the protocol name after the switch
		}{
			{
				client: "Java", start: advisedGroup.java,
				line: javaProperty + from + "Assignor", want: "cooperative-sticky",
			},
			{
				client: "librdkafka", start: advisedGroup.librdkafka,
				line: "partition.assignment.strategy=" + strings.ToLower(from), want: "cooperative-sticky",
			},
			{
				client: "kafka-python", start: advisedGroup.kafkaPython,
				line: "partition_assignment_strategy=[" + from + "PartitionAssignor]", want: "sticky",
			},
			{client: "franz-go", start: advisedGroup.franz, line: from, want: "cooperative-sticky"},
			{client: "Sarama", start: advisedGroup.sarama, line: from, want: "sticky"},
		} {
			t.Run(test.client+" from "+from, func(t *testing.T) {
				newGroup(t).follow(test.start, test.line, test.want)
			})
		}
		t.Run("Connect from "+from, func(t *testing.T) { newGroup(t).followInConnect(from) })
	}

	for client, start := range map[string]func(advisedGroup, string) func(){
		"Java": advisedGroup.java, "librdkafka": advisedGroup.librdkafka,
	} {
		t.Run(client+" from the broker range", func(t *testing.T) {
			newGroup(t).follow(start, "group.remote.assignor=range", "uniform")
		})
	}
}

// follow replaces a group's one member by two that have the advised line. The
// first overlaps with the old member, unless the advice says to stop that.
func (g advisedGroup) follow(start func(advisedGroup, string) func(), present, want string) {
	stop := start(g, present)
	old := g.await(1, "")
	text, line := g.advice()

	if strings.Contains(text, "stop all members") {
		stop()
		g.remove(old)
		start(g, line)
	} else {
		start(g, line)
		g.await(2, "")
		stop()
		g.remove(old)
	}
	g.await(1, want)

	start(g, line)
	g.await(2, want)
}

// followInConnect changes the configuration of a running connector.
func (g advisedGroup) followInConnect(from string) {
	const connector = "silo"
	g.name = "connect-" + connector + from
	w := startWorker(g.t, g.cluster)
	configure := func(line string) {
		w.want(w.put("connectors/"+connector+from+"/config", connector+from, "",
			[]string{"topics=" + advisedTopics, line}), `"type":"sink"`)
	}
	configure("consumer.override." + javaProperty + from + "Assignor")
	g.await(1, strings.ToLower(from))

	_, line := g.advice()
	configure(line)

	g.await(1, "cooperative-sticky")
}

// assignctl runs a command on the group, and decodes its output.
func (g advisedGroup) assignctl(into any, args ...string) error {
	args = append(args, "--brokers", g.cluster.Addrs()[0], "-o", "json")
	out, err := exec.CommandContext(g.t.Context(), g.process.path("assignctl"), args...).Output()
	if err != nil {
		return err
	}
	return json.Unmarshal(out, into)
}

func (g advisedGroup) advice() (text, line string) {
	g.t.Helper()
	var preview struct{ Advice []struct{ Text, Line string } }
	check(g.t, g.assignctl(&preview, "simulate", "--group", g.name, "--join", "a", "--join", "b", "--join", "c"))
	if len(preview.Advice) != 1 || preview.Advice[0].Line == "" {
		g.t.Fatalf("advice = %+v, want one line to paste", preview.Advice)
	}
	g.t.Log(preview.Advice[0].Line)
	return preview.Advice[0].Text, preview.Advice[0].Line
}

// await waits until this many members have equal shares under a strategy, or
// under any if that is "". It returns the ID of one.
func (g advisedGroup) await(members int, strategy string) (id string) {
	g.t.Helper()
	type member struct {
		ID         string
		Partitions int
	}
	eventually(g.t, "even shares under "+strategy, func() bool {
		var group struct {
			State, Strategy string
			Members         []member
		}
		err := g.assignctl(&group, "group", "describe", g.name)
		if err != nil || group.State != "Stable" || len(group.Members) != members {
			return false
		}
		id = group.Members[0].ID
		isUneven := func(m member) bool { return m.Partitions != 2*advisedSize/members }
		return (strategy == "" || group.Strategy == strategy) && !slices.ContainsFunc(group.Members, isUneven)
	})
	return id
}

// remove saves the wait for a killed member's session timeout. A member that
// has left by itself is unknown, which does no harm.
func (g advisedGroup) remove(id string) {
	request := kmsg.NewPtrLeaveGroupRequest()
	request.Group = g.name
	request.Members = []kmsg.LeaveGroupRequestMember{{MemberID: id}}
	_, err := kafkatest.AskCoordinator[*kmsg.LeaveGroupResponse](g.t.Context(), g.cluster.Client(), g.name, request)
	check(g.t, err)
}

// arguments returns those of Member.java and member.py.
func (g advisedGroup) arguments(line string) []string {
	protocol := "heartbeat.interval.ms=200"
	if strings.HasPrefix(line, "group.remote.assignor=") {
		protocol = "group.protocol=consumer"
	}
	return []string{advisedTopics, "bootstrap.servers=" + g.cluster.Addrs()[0], "group.id=" + g.name, protocol, line}
}

func (g advisedGroup) java(line string) (stop func()) {
	return g.run(g.cluster.Java("Member", g.arguments(line)...))
}

func (g advisedGroup) librdkafka(line string) (stop func()) {
	return g.python("testdata/member.py", g.arguments(line)...)
}

func (g advisedGroup) kafkaPython(line string) (stop func()) {
	return g.python("testdata/kafka_python_member.py", advisedTopics, g.cluster.Addrs()[0], g.name, line)
}

func (g advisedGroup) python(script string, args ...string) (stop func()) {
	python := filepath.Join(os.Getenv("ASSIGNKIT_PYTHON"), "python3")
	return g.run(exec.Command(python, append([]string{script}, args...)...))
}

// run runs a member process, and acknowledges in advance all that it prints.
func (g advisedGroup) run(cmd *exec.Cmd) (stop func()) {
	cmd.Stdin = strings.NewReader(strings.Repeat("\n", 1000))
	cmd.Stderr = g.t.Output()
	check(g.t, cmd.Start())
	stop = sync.OnceFunc(func() {
		cmd.Process.Kill()
		cmd.Wait()
	})
	g.t.Cleanup(stop)
	return stop
}

// franz has each line of Go that it can follow as text and as code.
func (g advisedGroup) franz(line string) (stop func()) {
	const sticky = "kgo.Balancers(kgo.CooperativeStickyBalancer(), "
	option, known := map[string]kgo.Opt{
		"Range":                              kgo.Balancers(kgo.RangeBalancer()),
		"RoundRobin":                         kgo.Balancers(kgo.RoundRobinBalancer()),
		sticky + "kgo.RangeBalancer())":      kgo.Balancers(kgo.CooperativeStickyBalancer(), kgo.RangeBalancer()),
		sticky + "kgo.RoundRobinBalancer())": kgo.Balancers(kgo.CooperativeStickyBalancer(), kgo.RoundRobinBalancer()),
	}[line]
	if !known {
		g.t.Fatalf("advice = %q, want a line that this test has as code", line)
	}

	client, err := kgo.NewClient(kgo.SeedBrokers(g.cluster.Addrs()...), kgo.ConsumerGroup(g.name),
		kgo.ConsumeTopics(strings.Split(advisedTopics, ",")...), kgo.HeartbeatInterval(heartbeat), option)
	check(g.t, err)
	stop = sync.OnceFunc(client.Close)
	g.t.Cleanup(stop)
	return stop
}

// sarama is like franz.
func (g advisedGroup) sarama(line string) (stop func()) {
	const sticky = "config.Consumer.Group.Rebalance.GroupStrategies = []sarama.BalanceStrategy{" +
		"sarama.NewBalanceStrategySticky(), "
	strategies, known := map[string][]sarama.BalanceStrategy{
		"Range":      {sarama.NewBalanceStrategyRange()},
		"RoundRobin": {sarama.NewBalanceStrategyRoundRobin()},
		sticky + "sarama.NewBalanceStrategyRange()}": {
			sarama.NewBalanceStrategySticky(), sarama.NewBalanceStrategyRange(),
		},
		sticky + "sarama.NewBalanceStrategyRoundRobin()}": {
			sarama.NewBalanceStrategySticky(), sarama.NewBalanceStrategyRoundRobin(),
		},
	}[line]
	if !known {
		g.t.Fatalf("advice = %q, want a line that this test has as code", line)
	}

	config := sarama.NewConfig()
	config.Consumer.Group.Rebalance.GroupStrategies = strategies
	return g.cluster.Sarama(g.t, config, g.name, strings.Split(advisedTopics, ","), idleHandler{})
}

type idleHandler struct{}

func (idleHandler) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (idleHandler) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (idleHandler) ConsumeClaim(session sarama.ConsumerGroupSession, _ sarama.ConsumerGroupClaim) error {
	<-session.Context().Done()
	return nil
}
