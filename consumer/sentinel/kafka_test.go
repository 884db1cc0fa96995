//go:build kafka && unix

package sentinel_test

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/kafkatest"
	"github.com/assignkit/assignkit/strategy"
)

// A realGroup is a group on real brokers. One member runs in this process,
// without a sentinel, and takes over the partitions of the others.
type realGroup struct {
	t        *testing.T
	cluster  *kafkatest.Cluster
	client   *kafkatest.Client
	name     string
	protocol consumer.GroupProtocol
	here     *consumer.Consumer
}

// TestKafka kills member processes that have sentinels, on real brokers, one
// case at a time. The session timeout exceeds every wait in the test, so only
// the sentinel can cause a takeover.
func TestKafka(t *testing.T) {
	needProc(t)
	cluster := kafkatest.Start(t, kafkatest.Config{Brokers: 3})
	client := cluster.Client()
	client.Create(t, "orders", 4)
	for _, test := range []struct {
		name     string
		protocol consumer.GroupProtocol
		run      func(*realGroup)
	}{
		{"killed", "", (*realGroup).killed},
		{"stopped", "", (*realGroup).stopped},
		{"two", "", (*realGroup).two},
		{"late", "", (*realGroup).late},
		{"consumer-killed", consumer.GroupProtocolConsumer, (*realGroup).killed},
		{"consumer-static", consumer.GroupProtocolConsumer, (*realGroup).static},
		{"coordinator", "", (*realGroup).bereft}, // must run last, because it kills a broker
	} {
		t.Run(test.name, func(t *testing.T) {
			g := &realGroup{t: t, cluster: cluster, client: client, name: test.name, protocol: test.protocol}
			g.join()
			test.run(g)
		})
	}
}

// join runs a member in the test process until the test ends.
func (g *realGroup) join() {
	g.t.Helper()
	cfg := config(g.cluster.Addrs(), g.name)
	cfg.GroupProtocol = g.protocol
	var err error
	g.here, err = consumer.New(cfg)
	if err != nil {
		g.t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() {
		ended <- g.here.Run(context.WithoutCancel(g.t.Context()), func(context.Context, *consumer.Message) error { return nil })
	}()
	g.t.Cleanup(func() {
		_ = g.here.Close()
		<-ended
	})
	g.owns(4)
}

func (g *realGroup) owns(n int) {
	g.t.Helper()
	embeddedtest.Eventually(g.t, fmt.Sprintf("%d partitions of this process", n), func() bool { return strategy.Count(g.here.Owned()) == n })
}

func (g *realGroup) plan() plan {
	return plan{Brokers: g.cluster.Addrs(), Group: g.name, Protocol: g.protocol}
}

// members asks the coordinator for the ids of the group's members.
func (g *realGroup) members() []string {
	g.t.Helper()
	if g.protocol == consumer.GroupProtocolConsumer {
		group, err := g.client.DescribeGroup(g.t.Context(), g.name)
		if err != nil {
			g.t.Fatal(err)
		}
		var ids []string
		for i := range group.Members {
			ids = append(ids, group.Members[i].MemberID)
		}
		return slices.Sorted(slices.Values(ids))
	}
	list, err := g.client.Admin.DescribeConsumerGroups([]string{g.name})
	if err != nil || len(list) != 1 {
		g.t.Fatalf("DescribeConsumerGroups = %v, %v, want one group", list, err)
	}
	return slices.Sorted(maps.Keys(list[0].Members))
}

// killed checks that another member takes over a killed process's partitions,
// and that the sentinel then exits.
func (g *realGroup) killed() {
	p := spawn(g.t, "member", g.plan())
	g.owns(2)
	pid := sentinels(g.t, p.cmd.Process.Pid, 1)[0]
	p.kill()
	g.owns(4)
	awaitEnd(g.t, pid)
	if left := g.members(); len(left) != 1 {
		g.t.Errorf("members = %q, want one", left)
	}
}

// static checks that the sentinel removes a static member under KIP-848, so
// that its replacement can join. If a process was rejected for a duplicate
// instance id, its sentinel must not remove the original member.
func (g *realGroup) static() {
	plan := g.plan()
	plan.Instance = "same"
	p := spawn(g.t, "member", plan)
	g.owns(2)
	before := g.members()

	duplicate := spawn(g.t, "member", plan)
	duplicate.says("group trouble the coordinator refused")
	pid := sentinels(g.t, duplicate.cmd.Process.Pid, 1)[0]
	duplicate.kill()
	awaitEnd(g.t, pid)
	if after := g.members(); len(before) != 2 || !slices.Equal(before, after) {
		g.t.Errorf("members = %q, want the two from before, %q", after, before)
	}

	p.kill()
	g.owns(4)
	spawn(g.t, "member", plan).says("assigned [{orders")
}

// stopped checks that a process keeps its member id and sentinel if it is
// suspended for less than its session timeout.
func (g *realGroup) stopped() {
	p := spawn(g.t, "member", g.plan())
	g.owns(2)
	pid := sentinels(g.t, p.cmd.Process.Pid, 1)[0]
	before := g.members()
	p.signal(syscall.SIGSTOP)
	time.Sleep(time.Second) // twenty heartbeat intervals
	p.signal(syscall.SIGCONT)
	if after := g.members(); len(before) != 2 || !slices.Equal(before, after) {
		g.t.Errorf("members = %q, want the two from before, %q", after, before)
	}
	if n := strategy.Count(g.here.Owned()); n != 2 {
		g.t.Errorf("partitions of this process = %d, want 2", n)
	}
	if now := sentinels(g.t, p.cmd.Process.Pid, 1)[0]; now != pid {
		g.t.Errorf("sentinel's pid = %d, want %d as before", now, pid)
	}
	p.kill() // the sentinel must still remove the member
	g.owns(4)
}

// two kills a process that runs two members. Each member's own sentinel must
// remove it from the group.
func (g *realGroup) two() {
	plan := g.plan()
	plan.Members = 2
	p := spawn(g.t, "member", plan)
	embeddedtest.Eventually(g.t, "three members with partitions", func() bool {
		n := strategy.Count(g.here.Owned())
		return len(g.members()) == 3 && n > 0 && n < 3
	})
	sentinels(g.t, p.cmd.Process.Pid, 2)
	p.kill()
	g.owns(4)
}

// late checks that a member is removed even if it dies before its sentinel is
// ready.
func (g *realGroup) late() {
	plan := g.plan()
	plan.Late = true
	p := spawn(g.t, "member", plan)
	p.says("assigned [{orders")
	p.gone()
	g.owns(4)
}

// bereft kills the coordinator together with the member, so the sentinel must
// find the new coordinator.
func (g *realGroup) bereft() {
	p := spawn(g.t, "member", g.plan())
	g.owns(2)
	pid := sentinels(g.t, p.cmd.Process.Pid, 1)[0]
	if err := g.client.RefreshCoordinator(g.name); err != nil {
		g.t.Fatal(err)
	}
	coordinator, err := g.client.Coordinator(g.name)
	if err != nil {
		g.t.Fatal(err)
	}
	g.cluster.Kill(slices.Index(g.cluster.Addrs(), coordinator.Addr()))
	p.kill()
	// A new coordinator can miss a rise of its log's high watermark as it loads.
	// It then holds back responses until its next write, so let the survivor commit.
	for partition := range int32(4) {
		g.client.Produce(g.t, "orders", partition, "order")
	}
	g.owns(4)
	awaitEnd(g.t, pid)
}
