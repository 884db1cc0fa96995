//go:build kafka

package saramawrap_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/cli"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/kafkatest"
	"github.com/assignkit/assignkit/internal/testkit/poll"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/plugin"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// A kafkaRig is a rig on real brokers, whose topic has traffic.
type kafkaRig struct {
	*rig
	client      *kafkatest.Client
	stopWriting func()
	written     []string // the acknowledged records; complete after stopWriting
}

func newKafkaRig(t *testing.T, k *kafkatest.Cluster, name string, partitions int) *kafkaRig {
	client := k.Client()
	client.Create(t, name, int32(partitions))
	awaitCoordinator(t, client, name)
	return startTraffic(t, k, client, name, partitions)
}

// startTraffic returns a rig for a topic that exists.
func startTraffic(t *testing.T, k *kafkatest.Cluster, client *kafkatest.Client, name string, partitions int) *kafkaRig {
	r := &kafkaRig{client: client}
	r.rig = &rig{T: t, name: name, addrs: k.Addrs(), partitions: partitions, handled: map[string]int{}}

	config := kafkatest.ClientConfig()
	config.Producer.Return.Successes = true
	config.Producer.RequiredAcks = sarama.WaitForAll
	config.Producer.Partitioner = sarama.NewRoundRobinPartitioner
	producer, err := sarama.NewSyncProducer(r.addrs, config)
	r.must(err)

	ctx, cancel := context.WithCancel(t.Context())
	var writing sync.WaitGroup
	writing.Go(func() {
		defer producer.Close()
		for ; ctx.Err() == nil; time.Sleep(20 * time.Millisecond) {
			partition, offset, err := producer.SendMessage(&sarama.ProducerMessage{Topic: name})
			if err == nil { // a write may fail while a broker is down
				r.written = append(r.written, fmt.Sprintf("%d@%d", partition, offset))
			}
		}
	})
	r.stopWriting = func() {
		cancel()
		writing.Wait()
	}
	t.Cleanup(r.stopWriting)
	return r
}

// awaitCoordinator waits until the coordinator of a new group serves it. A new
// broker must first create and load __consumer_offsets. That can outlast the
// rig's short retries, and Consume would then return an error.
func awaitCoordinator(t *testing.T, client *kafkatest.Client, group string) {
	t.Helper()
	var err error
	serves := poll.Within(embeddedtest.Patience, 20*time.Millisecond, func() bool {
		_, err = client.DescribeGroup(t.Context(), group)
		return errors.Is(err, sarama.ErrGroupIDNotFound)
	})
	if !serves {
		t.Fatalf("DescribeGroup(%q) = %v, want %v", group, err, sarama.ErrGroupIDNotFound)
	}
}

// expectAllHandled stops the traffic, and returns how many records were
// repeated.
func (r *kafkaRig) expectAllHandled() (repeats int) {
	r.Helper()
	r.stopWriting()
	if len(r.written) == 0 {
		r.Fatal("no record was written, want traffic")
	}

	embeddedtest.Eventually(r, "every record is handled", func() bool {
		r.mu.Lock()
		defer r.mu.Unlock()
		repeats = 0
		for _, n := range r.handled {
			repeats += n - 1
		}
		return !slices.ContainsFunc(r.written, func(record string) bool { return r.handled[record] == 0 })
	})
	r.Logf("%d records, %d repeats", len(r.written), repeats)
	return repeats
}

func (r *kafkaRig) expectAllHandledOnce() {
	r.Helper()
	if repeats := r.expectAllHandled(); repeats > 0 {
		r.Errorf("%d records were repeated, want none", repeats)
	}
}

func TestKafkaWrapper(t *testing.T) {
	k := kafkatest.Start(t, kafkatest.Config{})
	tests := []struct {
		name       string // also of the topic and the group
		partitions int
		run        func(*kafkaRig)
	}{
		{name: "range", partitions: 4, run: inAndOutUnderTraffic(sarama.NewBalanceStrategyRange)},
		{name: "sticky", partitions: 4, run: inAndOutUnderTraffic(sarama.NewBalanceStrategySticky)},
		{name: "cooperative", partitions: 12, run: func(r *kafkaRig) { r.joinCooperatively() }},
		{name: "steps", partitions: 4, run: (*kafkaRig).everyStepAndBack},
		{name: "edit", partitions: 6, run: (*kafkaRig).editAndRollBack},
		{name: "static", partitions: 2, run: func(r *kafkaRig) { r.staticRestarts() }},
		{name: "plugin", partitions: 15, run: (*kafkaRig).repairPlugin},
		{name: "frozen", partitions: 2, run: func(r *kafkaRig) { r.freezeMember(eagerProtocol) }},
		{name: "frozen-cooperative", partitions: 2, run: func(r *kafkaRig) { r.freezeMember(cooperativeProtocol) }},
		{name: "replaced", partitions: 2, run: (*kafkaRig).noticeTheBrokersAssignor},
		{name: "lag", partitions: 2, run: (*kafkaRig).measureLagAndRate},
		{name: "offsets", partitions: 1, run: (*kafkaRig).saveAndResume},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			test.run(newKafkaRig(t, k, test.name, test.partitions))
		})
	}

	for name, steps := range waysToCooperative {
		t.Run("deploys with "+name, func(t *testing.T) {
			tune.Long(t) // TestRollingDeploysFromEagerToCooperativeAndBack has the same steps
			t.Parallel()
			r := newKafkaRig(t, k, strings.ReplaceAll(name, " ", "-"), deployPartitions)
			r.deployThereAndBack(steps, func() {}) // the rig has traffic of its own
			r.expectAllHandledOnce()
		})
	}

	// These need a quiet topic.
	for name, run := range map[string]func(*rig){
		"grown":         func(r *rig) { r.growWhileStopped(k.Client()) },
		"stuck":         func(r *rig) { r.holdUpAnEdit("") },
		"stuck-static":  func(r *rig) { r.holdUpAnEdit("a") },
		"stuck-revoked": func(r *rig) { r.holdUpARevocation("a") },
		"between-rounds": func(r *rig) {
			k.Client().Create(r, "other", 1)
			r.restartBetweenRounds(setup{open: sarama.NewConsumerGroup}, setup{})
		},
		"refused":        func(r *rig) { r.refuseAMember("") },
		"refused-static": func(r *rig) { r.refuseAMember("a") },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			client := k.Client()
			client.Create(t, name, 2)
			awaitCoordinator(t, client, name)
			run(&rig{T: t, name: name, addrs: k.Addrs(), partitions: 2, handled: map[string]int{}})
		})
	}
}

// growWhileStopped adds a partition that no member sees appear, a few hours
// after the group has stopped.
func (r *rig) growWhileStopped(client *kafkatest.Client) {
	s := setup{adjust: func(c *sarama.Config) { c.Consumer.Offsets.Initial = sarama.OffsetNewest }}
	write := func(partition int32, age time.Duration) {
		record := &sarama.ProducerMessage{Topic: r.name, Partition: partition, Timestamp: time.Now().Add(-age)}
		embeddedtest.Send(r, r.addrs, r.producerConfig(), record)
	}
	first := r.start("a", setup{})
	write(0, 24*time.Hour)
	first.WaitRecords(1)
	first.stop()

	admin, err := sarama.NewClusterAdmin(r.addrs, kafkatest.ClientConfig())
	r.must(err)
	defer admin.Close()
	r.must(admin.CreatePartitions(r.name, 3, nil, false))
	client.Await(r, r.name, 3)
	write(2, 20*time.Hour)
	write(2, 0)

	r.start("b", s).expectRecords(r.name+"-2@0", r.name+"-2@1")
}

func inAndOutUnderTraffic(newStrategy func() sarama.BalanceStrategy) func(*kafkaRig) {
	return func(r *kafkaRig) {
		r.inAndOut(newStrategy)
		r.expectAllHandledOnce()
	}
}

// simulate returns what assignctl previews for a gold and a silver member.
func (r *kafkaRig) simulate(p policy) assignment {
	var out bytes.Buffer
	args := []string{
		"simulate", "--topics", fmt.Sprintf("%s=%d", r.name, r.partitions), "-s", "rules:" + p.path, "-o", "json",
		"--members", "a,label.tier=gold,b,label.tier=silver",
	}
	if code := cli.Main(r.Context(), args, cli.Streams{Out: &out, Err: r.Output()}); code != 0 {
		r.Fatalf("simulate exited with %d, want 0", code)
	}

	var preview struct {
		Results []struct {
			Steps []struct{ Assignment map[string]map[string][]int32 }
		}
	}
	r.must(json.Unmarshal(out.Bytes(), &preview))
	owners := preview.Results[0].Steps[0].Assignment
	return assignment{"a": owners["a"][r.name], "b": owners["b"][r.name]}
}

func (r *kafkaRig) editAndRollBack() {
	p := r.newPolicy(goldFirst)
	a, b := r.start("a", p.member("gold")), r.start("b", p.member("silver"))
	r.await(r.simulate(p), a, b)

	for _, eligible := range []string{silverFirst, goldFirst} {
		p.write(eligible)
		began := time.Now()
		r.await(r.simulate(p), a, b)
		r.Logf("the edit took %v", time.Since(began))
	}
	r.expectAllHandledOnce()
	a.expectNoErrors()
	b.expectNoErrors()
}

// The plugin has constraints, so no partition has an owner until it starts.
func (r *kafkaRig) repairPlugin() {
	dir := r.TempDir()
	program, launcher := filepath.Join(dir, "bin", "assignor-careless"), filepath.Join(dir, "assignor-careless")
	build := exec.Command("go", "build", "-o", program, "../../internal/testkit/testplugin")
	build.Stderr = r.Output()
	r.must(build.Run())
	r.must(os.WriteFile(launcher, fmt.Appendf(nil, "#!/bin/sh\nexec %q\n", program), 0o700))
	lock := []string{"plugin", "lock", "--timeout=30s", "--start-timeout=30s", launcher}
	if code := cli.Main(r.Context(), lock, cli.Streams{Out: r.Output(), Err: r.Output()}); code != 0 {
		r.Fatalf("plugin lock exited with %d, want 0", code)
	}
	r.must(os.Rename(program, program+".away"))

	var apps []*app
	for _, name := range []string{"a", "b"} {
		catalog, err := plugin.Open(plugin.Config{
			Lock: filepath.Join(dir, plugin.DefaultLock), Logger: slog.New(slog.DiscardHandler),
		})
		r.must(err)
		r.Cleanup(func() { catalog.Close() })
		assignor, err := catalog.Load("careless")
		r.must(err)
		apps = append(apps, r.start(name, with(strategy.Fallback(assignor, sticky.Assignor{}))))
	}
	r.await(assignment{"a": nil, "b": nil}, apps...)

	r.must(os.Rename(program+".away", program))
	r.settle(apps...)
	r.expectAllHandledOnce()
}

// The first owner commits less than it has handled, and the next one looks up
// the log's oldest offset.
func (r *kafkaRig) saveAndResume() {
	saved := callbacks.Offset{Offset: 2, Metadata: "saved"}
	var s setup
	s.Callbacks = callbacks.Funcs{OnRevoke: func(ctx context.Context, x *callbacks.Revocation) error {
		return x.Commit(ctx, map[strategy.TopicPartition]callbacks.Offset{r.at(0): saved})
	}}
	a := r.start("a", static(s, "a"))
	a.WaitRecords(5)
	a.stop()

	s.Callbacks = callbacks.Funcs{OnAssign: func(_ context.Context, x *callbacks.Assignment) error {
		if got := x.Committed[r.at(0)]; got != saved {
			r.Errorf("Committed = %v, want %v", got, saved)
		}
		return x.SetStart(r.at(0), callbacks.Start{From: callbacks.FromTimestamp, Time: time.Now().Add(-time.Hour)})
	}}
	b := r.start("b", static(s, "a"))
	b.WaitRecords(1)
	if got, want := b.Handled()[0], r.name+"-0@0"; got != want {
		r.Errorf("the first record is %s, want %s", got, want)
	}
}

// Kafka calls a new group dead until its first record is replicated.
func TestKafkaNewGroupsHaveInstanceIDs(t *testing.T) {
	k := kafkatest.Start(t, kafkatest.Config{Brokers: 3})
	client := k.Client()
	client.Create(t, "pinned", 2)

	for n := range 40 {
		r := &rig{T: t, name: fmt.Sprint("pinned-", n), addrs: k.Addrs(), handled: map[string]int{}}
		awaitCoordinator(t, client, r.name)
		s := r.pinned()
		s.topic = "pinned"
		a := r.start("a", s)

		a.waitFor("setup")
		if claims := (*a.session.Load()).Claims()[s.topic]; len(claims) != 2 {
			t.Errorf("the member of group %s has the partitions %v, want both", r.name, claims)
		}
		a.stop()
	}
}
