//go:build linux

package main

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/assignkit/assignkit/internal/format/groupjson"
	"github.com/assignkit/assignkit/internal/format/pipe"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/strategy"
)

// inputs has the files that a row can name in its command.
var inputs = map[string]input{
	"group.json":   writeGroup(false),
	"static.json":  writeGroup(true),
	"members.yaml": writeMemberTable,
	"describe.txt": writeDescription,
	"trace.jsonl":  writeTrace,
	"server.log":   writeBrokerLog,
	"leader.bin":   writeRequest(pipe.Classic),
	"broker.bin":   writeRequest(pipe.Broker),
	"group.tsv":    writeForJava,

	"least.json":      writeRepeated("", `{"topics":{"t":1},"members":[{"id":"a","topics":["t"]}]}`, 1, "\n"),
	"long-line.jsonl": writeRepeated(`{"v":1,"kind":"rebalance","reason":"`, "x", 70<<20, "\"}\n"),
	"long.txt":        writeRepeated("", "a line of something else\n", 3<<20, ""),
	"long.yaml":       writeRepeated("topics: {orders: 1}\nmembers:\n", "  - a-member-with-a-name\n", 3<<20, ""),
}

func writeRepeated(before, text string, count int, after string) input {
	return func(_ context.Context, _ *fixture, w io.Writer) error {
		_, err := fmt.Fprint(w, before, strings.Repeat(text, count), after)
		return err
	}
}

func instanceOf(m *strategy.Member) string { return m.Labels["host"] }

func writeGroup(static bool) input {
	return func(_ context.Context, f *fixture, w io.Writer) error {
		g := f.group.Clone()
		if static {
			for i := range g.Members {
				g.Members[i].InstanceID = instanceOf(&g.Members[i])
			}
		}
		_, err := fmt.Fprintf(w, "%s\n", groupjson.AppendGroup(nil, g))
		return err
	}
}

// writeMemberTable writes an entry for each member.
func writeMemberTable(_ context.Context, f *fixture, w io.Writer) error {
	fmt.Fprintln(w, "members:")
	for _, m := range f.group.Members {
		fmt.Fprintf(w, "  - {instance: %s, capacity: %d, labels: {tier: %s}}\n",
			instanceOf(&m), m.Share(), m.Labels["tier"])
	}
	return nil
}

// writeDescription writes the table of kafka-consumer-groups --describe.
func writeDescription(_ context.Context, f *fixture, w io.Writer) error {
	fmt.Fprintln(w, "GROUP TOPIC PARTITION CURRENT-OFFSET LOG-END-OFFSET LAG CONSUMER-ID HOST CLIENT-ID")
	for i, m := range f.group.Members {
		for _, owned := range m.Owned {
			for _, p := range owned.Partitions {
				fmt.Fprintf(w, "%s %s %d 0 %d %[4]d %s /10.0.%d.%d app\n",
					groupName, owned.Topic, p, int(p)*i%1000, m.ID, i/250, i%250)
			}
		}
	}
	return nil
}

// request returns what the jar would send to "assignctl serve".
func (f *fixture) request(ctx context.Context, kind pipe.Kind) (*pipe.Request, error) {
	if _, err := f.broker(ctx); err != nil {
		return nil, err
	}

	request := &pipe.Request{Kind: kind, Timeout: time.Minute, Group: groupName}
	index := map[string]int32{}
	for i, t := range f.group.Topics {
		index[t.Name] = int32(i)
		topic := pipe.Topic{Name: t.Name, Partitions: t.Partitions, Racks: t.Racks}
		if kind == pipe.Broker {
			topic.Name, topic.ID = "", [16]byte(f.topicID(t.Name))
		}
		request.Topics = append(request.Topics, topic)
	}

	for _, m := range f.group.Members {
		member := pipe.Member{ID: m.ID, InstanceID: instanceOf(&m), Rack: m.Rack, Generation: m.Generation}
		for _, name := range m.Topics {
			member.Subscribed = append(member.Subscribed, index[name])
		}
		for _, owned := range m.Owned {
			member.Owned = append(member.Owned, pipe.Partitions{Topic: index[owned.Topic], Numbers: owned.Partitions})
		}
		if kind == pipe.Classic {
			var err error
			member.UserData, err = (&protocol.UserData{Labels: m.Labels, Capacity: m.Capacity}).AppendBinary(nil)
			if err != nil {
				return nil, err
			}
		}
		request.Members = append(request.Members, member)
	}
	return request, nil
}

func writeRequest(kind pipe.Kind) input {
	return func(ctx context.Context, f *fixture, w io.Writer) error {
		request, err := f.request(ctx, kind)
		if err != nil {
			return err
		}
		_, err = w.Write(request.Encode())
		return err
	}
}

// writeForJava writes the group in the format of driver/Rebalance.java.
func writeForJava(ctx context.Context, f *fixture, w io.Writer) error {
	request, err := f.request(ctx, pipe.Classic)
	if err != nil {
		return err
	}
	numbers := func(list []int32) string { return strings.Trim(fmt.Sprint(list), "[]") }

	for _, t := range request.Topics {
		fmt.Fprintf(w, "topic\t%s\t%x\t%d\n", t.Name, f.topicID(t.Name), t.Partitions)
	}
	for _, m := range request.Members {
		fmt.Fprintf(w, "member\t%s\t%s\t%s\t%x\t%s", m.ID, m.InstanceID, m.Rack, m.UserData, numbers(m.Subscribed))
		for _, owned := range m.Owned {
			fmt.Fprintf(w, "\t%d %s", owned.Topic, numbers(owned.Numbers))
		}
		fmt.Fprintln(w)
	}
	return nil
}
