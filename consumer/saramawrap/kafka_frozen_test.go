//go:build kafka

package saramawrap_test

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/saramawrap"
	"github.com/assignkit/assignkit/internal/testkit/membertest"
)

// childVariable makes the test binary a member. It holds the group and a
// broker.
const childVariable = "SARAMAWRAP_TEST_MEMBER"

func init() {
	if name, addr, ok := strings.Cut(os.Getenv(childVariable), " "); ok {
		runChild(&rig{name: name, addrs: []string{addr}})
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
func runChild(r *rig) {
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
	config.Consumer.Group.Session.Timeout = 6 * time.Second // the least that Kafka accepts by default

	group, err := options.NewConsumerGroup(r.addrs, r.name, config)
	for err == nil {
		err = group.Consume(context.Background(), []string{r.name}, reporter{})
	}
	panic(err)
}

// A process that was stopped for longer than its session gets OnLost.
func (r *kafkaRig) freezeMember() {
	a := r.start("a", setup{})
	r.settle(a)

	process := exec.CommandContext(r.Context(), os.Args[0])
	process.Env = append(os.Environ(), childVariable+"="+r.name+" "+r.addrs[0])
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
