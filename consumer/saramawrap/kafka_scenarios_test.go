//go:build kafka

package saramawrap_test

import (
	"bufio"
	"context"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/saramagroup"
	"github.com/assignkit/assignkit/consumer/saramawrap"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/membertest"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// A release starts one pod of a service, which counts its records.
type release func(name string, records *atomic.Int32) (stop func())

func (r *kafkaRig) saramaRelease(s setup) release {
	return func(name string, records *atomic.Int32) func() {
		s.handle = func(sarama.ConsumerGroupSession, *sarama.ConsumerMessage) { records.Add(1) }
		a := r.start(name, s)
		return func() {
			a.stop()
			a.expectNoErrors()
		}
	}
}

func (r *kafkaRig) consumerRelease(name string, records *atomic.Int32) (stop func()) {
	m := membertest.New(r.T, name)
	c := m.NewConsumer(membertest.Config(r.addrs, r.name, r.name))
	m.Start(func(ctx context.Context) error {
		return c.Run(ctx, func(_ context.Context, record *consumer.Message) error {
			r.noteHandled(fmt.Sprintf("%d@%d", record.Partition, record.Offset))
			records.Add(1)
			return nil
		})
	})
	return func() { m.Finish(c.Stop) }
}

// These are the ways in and back of docs/migrate/choose-a-step.md.
func (r *kafkaRig) everyStepAndBack() {
	dropIn := func(o saramagroup.Options) release {
		o.Logger = slog.New(slog.DiscardHandler)
		return r.saramaRelease(setup{open: o.NewConsumerGroup})
	}
	assignors := []strategy.Assignor{strategy.Cooperative(sticky.Assignor{})}
	wrapped := with(assignors[0])
	bridged := wrapped
	bridged.Bridge = true
	plain := r.saramaRelease(setup{open: sarama.NewConsumerGroup})
	dropInBridge := dropIn(saramagroup.Options{Assignors: assignors, Bridge: true})

	stops := map[string]func(){}
	for _, deploy := range []release{
		plain, r.saramaRelease(setup{}), plain, // callbacks alone
		dropIn(saramagroup.Options{}), plain,
		r.saramaRelease(bridged), r.saramaRelease(wrapped), dropIn(saramagroup.Options{Assignors: assignors}),
		r.saramaRelease(wrapped), r.consumerRelease, dropInBridge, plain,
		dropInBridge, r.consumerRelease,
	} {
		for _, name := range []string{"a", "b"} {
			if stop := stops[name]; stop != nil {
				stop()
			}
			records := new(atomic.Int32)
			stops[name] = deploy(name, records)
			embeddedtest.Eventually(r, "the new pod handles records", func() bool { return records.Load() > 0 })
		}
	}
	r.expectAllHandledOnce()
}

// noticeTheBrokersAssignor lets a member with KIP-848 join, and leave again. Kafka
// converts only a group without user data, as that of plain cooperative-sticky.
func (r *kafkaRig) noticeTheBrokersAssignor() {
	s, member := r.measured(cooperatively(with(cooperativeSticky)))
	a := r.start("a", s)
	r.settle(a)
	member.await("assignor_replaced 0")

	c, err := consumer.New(consumer.Config{
		Brokers: r.addrs, Group: r.name, Topics: []string{r.name}, GroupProtocol: consumer.GroupProtocolConsumer,
	})
	r.must(err)
	other := membertest.New(r.T, "other")
	other.Go(func(ctx context.Context) error {
		return c.Run(ctx, func(context.Context, *consumer.Message) error { return nil })
	})
	member.await("assignor_replaced 1")
	if err := a.rejoin(); err == nil || !strings.Contains(err.Error(), "KIP-848") {
		r.Errorf("Rejoin() = %v, want an error that names KIP-848", err)
	}

	r.must(c.Close())
	r.must(other.Result())
	r.must(a.rejoin()) // the broker converts the group back without a rebalance
	member.await("assignor_replaced 0")
}

// measureLagAndRate relies on the rig's members not committing within a session.
func (r *kafkaRig) measureLagAndRate() {
	seen := newSpy(cooperativeSticky)
	s := with(strategy.WithSignals(seen, strategy.SignalLag, strategy.SignalRate))
	s.Signals.Interval = 200 * time.Millisecond
	r.settle(r.start("a", adjusted(s, func(c *sarama.Config) { c.Consumer.IsolationLevel = sarama.ReadCommitted })))

	embeddedtest.Eventually(r, "every partition has a lag and a rate", func() bool {
		signals := seen.last.Load().Topics[0].Signals
		values := slices.Concat(signals[strategy.SignalLag], signals[strategy.SignalRate])
		return len(values) == 2*r.partitions && slices.Min(values) > 0
	})
}

// childVariable makes the test binary a member. It holds the group, a broker
// and the protocol.
const childVariable = "SARAMAWRAP_TEST_MEMBER"

func init() {
	if words := strings.Fields(os.Getenv(childVariable)); len(words) == 3 {
		runChild(&rig{name: words[0], addrs: words[1:2]}, groupProtocol(words[2]))
	}
}

// A reporter is a handler that prints its records.
type reporter struct{}

func (reporter) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (reporter) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (reporter) ConsumeClaim(s sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for m := range claim.Messages() {
		fmt.Printf("%d@%d\n", m.Partition, m.Offset)
		s.MarkMessage(m, "")
	}
	return nil
}

// runChild consumes until it is killed.
func runChild(r *rig, protocol groupProtocol) {
	say := func(what string) error {
		_, err := fmt.Println(what)
		return err
	}
	options := saramawrap.Options{Callbacks: callbacks.Funcs{
		OnAssign: func(context.Context, *callbacks.Assignment) error { return say("assign") },
		OnRevoke: func(context.Context, *callbacks.Revocation) error { return say("revoke") },
		OnLost:   func(context.Context, *callbacks.Loss) error { return say("lost") },
	}}
	config := r.config()
	config.Consumer.Group.Session.Timeout = leastSessionTimeout
	protocol.configure(config)

	group, err := options.NewConsumerGroup(r.addrs, r.name, config)
	for err == nil {
		err = group.Consume(context.Background(), []string{r.name}, reporter{})
	}
	panic(err)
}

// A process that was stopped for longer than its session gets OnLost.
func (r *kafkaRig) freezeMember(protocol groupProtocol) {
	a := r.start("a", setup{adjust: protocol.configure})
	r.settle(a)

	process := exec.CommandContext(r.Context(), os.Args[0])
	process.Env = append(os.Environ(), fmt.Sprintf("%s=%s %s %s", childVariable, r.name, r.addrs[0], protocol))
	out, err := process.StdoutPipe()
	r.must(err)
	r.must(process.Start())
	signal := func(name string) { r.must(exec.Command("kill", name, strconv.Itoa(process.Process.Pid)).Run()) }

	child := membertest.New(r.T, "child")
	child.Start(func(context.Context) error {
		for lines := bufio.NewScanner(out); lines.Scan(); {
			if line := lines.Text(); strings.Contains(line, "@") {
				r.noteHandled(line)
			} else {
				child.Notef("%s", line)
			}
		}
		return process.Wait()
	})
	child.Wait("OnAssign", func() bool { return len(child.Log) == 1 })
	a.WaitOwned(1)

	signal("-STOP")
	a.WaitOwned(2)
	signal("-CONT")
	child.Wait("the next OnAssign", func() bool { return len(child.Log) >= 3 })
	if got := strings.Join(child.Noted()[:3], " "); got != "assign lost assign" {
		r.Errorf("got %q, want %q", got, "assign lost assign")
	}
	r.expectAllHandled()
}
