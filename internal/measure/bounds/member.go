//go:build linux

package main

import (
	"context"
	"os"
	"strings"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/sentinel"
)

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
