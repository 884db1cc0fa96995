package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/assignkit/assignkit/internal/embedded"
	"github.com/assignkit/assignkit/internal/enact"
	"github.com/assignkit/assignkit/internal/grouplog"
)

const (
	enactTime     = 2 * time.Second
	historyTime   = 5 * time.Second
	historyMemory = 300e6
)

// enactProtocols has rebalances happen in virtual time.
func enactProtocols(ctx context.Context, w io.Writer) (missed int, err error) {
	p, err := buildProgram(ctx)
	if err != nil {
		return 0, err
	}
	defer p.remove()
	type row struct {
		shape string
		args  []string
	}
	rows := []row{{"100 members × 1,000 partitions, all are deployed, cooperative", []string{"--topics=t=1000", "--members=100", "--deploy=*", "--protocol=cooperative"}}}
	for _, name := range enact.Protocols() {
		rows = append(rows, row{"1,000 members × 10,000 partitions, one joins, " + string(name), []string{"--topics=t=10000", "--members=1000", "--join=1", "--protocol=" + string(name)}})
	}
	fmt.Fprintf(w, "| shape | to reach | median of %d | reached |\n|---|---|---|---|\n", programRuns)
	for _, r := range rows {
		took, _, err := p.time(ctx, append([]string{"simulate"}, r.args...)...)
		if err != nil {
			return missed, err
		}
		if took > enactTime {
			missed++
		}
		fmt.Fprintf(w, "| %s | ≤ %v | %.2f s | %s |\n", r.shape, enactTime, took.Seconds(), yes(took <= enactTime))
	}
	return missed, nil
}

// restarts has members go and come back one after the other. Under range that changes what most of them have, in each generation.
func restarts(generations, members int) (list []embedded.Generation) {
	id := func(member, start int) string { return fmt.Sprintf("app-%03d-%036d", member, start) }
	ids := make([]string, members)
	for m := range ids {
		ids[m] = id(m, 0)
	}
	for n := range generations {
		there := slices.Clone(ids)
		if m := n / 2 % members; n%2 == 1 {
			there, ids[m] = slices.Delete(there, m, m+1), id(m, n)
		}
		list = append(list, embedded.Generation{Number: int32(n + 1), At: time.Duration(n) * time.Minute, Members: there})
	}
	return list
}

// readHistory has a long one read from a cluster in this process.
func readHistory(ctx context.Context, w io.Writer) (missed int, err error) {
	const generations, members, partitions = 10_000, 20, 200
	p, err := buildProgram(ctx)
	if err != nil {
		return 0, err
	}
	defer p.remove()
	c, err := embedded.Start(ctx, embedded.Options{})
	if err != nil {
		return 0, err
	}
	defer c.Close()
	if err := c.Create(ctx, embedded.Topic{Name: grouplog.Topic, Partitions: 1}); err != nil {
		return 0, err
	}
	if err := c.Store(ctx, embedded.Past{Group: "g", Topic: embedded.Topic{Name: "t", Partitions: partitions}, Generations: restarts(generations, members)}); err != nil {
		return 0, err
	}
	took, memory, err := p.time(ctx, "history", "--group=g", "--brokers="+c.Addrs()[0], "-o", "json")
	if err != nil {
		return 0, err
	}
	size, err := p.printed("generation", generations)
	if err != nil {
		return 0, err
	}
	shape := fmt.Sprintf("%d generations of %d members × %d partitions, -o json", generations, members, partitions)
	return processTable(w, shape, took, historyTime, memory, historyMemory, size), nil
}
