//go:build linux

package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/sentinel"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/kafka/grouplog"
	"github.com/assignkit/assignkit/strategy"
)

const groupName = "billing"

// A fixture is one group, with its input files and its cluster. It creates
// those when a row first needs them.
type fixture struct {
	dir   string
	group *strategy.Group

	written map[string]bool // the files and stored groups so far
	cluster *embedded.Cluster
}

func newFixture(ctx context.Context, dir string, seed uint64, s shape, d dimensions) (*fixture, error) {
	group, err := newGroup(ctx, rand.New(rand.NewPCG(seed, 0)), s, d)
	if err != nil {
		return nil, err
	}
	return &fixture{dir: dir, group: group, written: map[string]bool{}}, os.MkdirAll(dir, 0o700)
}

func (f *fixture) close() {
	if f.cluster != nil {
		f.cluster.Close()
	}
}

// write creates the file with the given name, if that is one of the [inputs].
func (f *fixture) write(ctx context.Context, name string) error {
	if inputs[name] == nil || f.written[name] {
		return nil
	}
	f.written[name] = true

	file, err := os.Create(filepath.Join(f.dir, name))
	if err != nil {
		return err
	}
	buffer := bufio.NewWriter(file)
	return errors.Join(inputs[name](ctx, f, buffer), buffer.Flush(), file.Close())
}

// An input writes a file. It may ignore errors from w, which keeps them.
type input func(ctx context.Context, f *fixture, w io.Writer) error

// topics returns the value of the flag --topics.
func (f *fixture) topics() string {
	var list []string
	for _, t := range f.group.Topics {
		list = append(list, fmt.Sprintf("%s=%d", t.Name, t.Partitions))
	}
	return strings.Join(list, ",")
}

// broker returns the address of a cluster that has the group's topics. The
// cluster runs in this process, so its cost does not count.
func (f *fixture) broker(ctx context.Context) (string, error) {
	if f.cluster != nil {
		return f.cluster.Addrs()[0], nil
	}

	var err error
	f.cluster, err = embedded.Start(ctx, embedded.Options{})
	if err != nil {
		return "", err
	}
	topics := []embedded.Topic{{Name: grouplog.Topic, Partitions: 50}}
	for _, t := range f.group.Topics {
		topics = append(topics, embedded.Topic{Name: t.Name, Partitions: t.Partitions})
	}
	return f.cluster.Addrs()[0], f.cluster.Create(ctx, topics...)
}

// topicID needs the cluster that [fixture.broker] starts.
func (f *fixture) topicID(name string) []byte { return f.cluster.Fake().TopicInfo(name).TopicID[:] }

// crashed is the exit code of [crashingMember].
const crashed = 9

// crashingMember is the program for "assignctl run". It takes the address of a
// broker and a list of TOPIC=N. It joins a group, and exits without LeaveGroup
// as soon as it has its partitions.
func crashingMember(args []string) error {
	var topics []string
	for item := range strings.SplitSeq(args[1], ",") {
		name, _, _ := strings.Cut(item, "=")
		topics = append(topics, name)
	}

	c, err := consumer.New(consumer.Config{
		Brokers: args[:1], Group: "crashing", Topics: topics, Sentinel: &sentinel.Sentinel{},
		Callbacks: callbacks.Funcs{OnAssign: func(context.Context, *callbacks.Assignment) error {
			os.Exit(crashed)
			return nil
		}},
	})
	if err != nil {
		return err
	}
	return c.Run(context.Background(), func(context.Context, *consumer.Message) error { return nil })
}
