package coordinator

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/assignkit/assignkit/cli/internal/cluster/connect"
	"github.com/assignkit/assignkit/cli/internal/cluster/live"
	"github.com/assignkit/assignkit/cli/internal/cluster/stored"
	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/internal/kafka/grouplog"
	"github.com/assignkit/assignkit/internal/suggest"
	"github.com/assignkit/assignkit/internal/words"
)

// findings holds everything that the command prints.
type findings struct {
	groups []string
	// counts holds the current partition count of __consumer_offsets, followed
	// by the hypothetical counts to compare with it.
	counts  []int32
	cluster *live.Placement // nil if the command runs without a cluster
	logs    []*contents     // the partitions that were read
	remarks []string
}

// contents holds the records read from one partition.
type contents struct {
	stored.Log
	digest *stored.Digest
}

func run(ctx context.Context, o *options) error {
	a := &findings{groups: o.groups, counts: o.partitions}
	if o.offline() {
		if len(a.counts) == 0 {
			a.counts = []int32{grouplog.DefaultPartitions}
		}
		return o.print(a)
	}
	err := o.connect.Use(ctx, o.io.Err, func(client *connect.Client) error { return o.ask(ctx, client, a) })
	if err != nil {
		return err
	}
	if err := o.print(a); err != nil {
		return err
	}
	return a.contradiction()
}

// ask queries the cluster and fills in the findings.
func (o *options) ask(ctx context.Context, client *connect.Client, found *findings) error {
	cluster, names, err := live.Coordinators(ctx, client, o.groups)
	if err != nil {
		return err
	}
	found.cluster = cluster

	// The first of found.counts must be the current partition count of
	// __consumer_offsets. If the cluster does not show it, one is assumed.
	switch actual := int32(len(cluster.Partitions)); {
	case cluster.Unknown != nil && (len(o.partitions) == 0 || o.records):
		return fmt.Errorf("%w; alternatively, give the partition count with --partitions", cluster.Unknown)
	case cluster.Unknown != nil:
		found.remark("the partition count of __consumer_offsets is unknown, assuming %d: %v",
			found.counts[0], cluster.Unknown)
	case actual == 0:
		if len(found.counts) == 0 {
			found.counts = []int32{grouplog.DefaultPartitions}
		}
		if cluster.Hidden {
			found.remark("this cluster has groups but hides the topic %s, as some hosted services do; "+
				"assuming %d partitions", grouplog.Topic, found.counts[0])
			return nil
		}
		found.remark("the topic %s does not exist yet; brokers create it on the first coordinator lookup, with "+
			"offsets.topic.num.partitions partitions; assuming %d",
			grouplog.Topic, found.counts[0])
		return nil
	default:
		others := slices.DeleteFunc(slices.Clone(o.partitions), func(n int32) bool { return n == actual })
		found.counts = append([]int32{actual}, others...)
	}

	found.missing(names)
	if o.records {
		return found.read(ctx, client)
	}
	return nil
}

// missing adds warnings for groups that do not exist or have no coordinator.
func (a *findings) missing(names []string) {
	for i := range a.cluster.Groups {
		g := &a.cluster.Groups[i]
		switch {
		case g.Err != nil:
			a.remark("group %q: the cluster reports no coordinator: %v", g.Group, g.Err)
		case !g.Listed:
			text := fmt.Sprintf("group %q does not exist, or you are not authorized to describe it; the table shows "+
				"where it would be stored", g.Group)
			if near := suggest.Nearest(g.Group, names); near != "" {
				text += fmt.Sprintf("; did you mean %q?", near)
			}
			a.remark("%s", text)
		}
		if at := a.cluster.Of(g.Group); at != nil && at.Leader == nil {
			a.remark("partition %d, which stores group %q, has no leader; the group is unavailable until a replica "+
				"is back", a.partition(i, 0), g.Group)
		}
	}
}

// read reads the __consumer_offsets partitions that store the groups. Each
// partition is read once.
func (a *findings) read(ctx context.Context, client *connect.Client) error {
	byPartition := map[int32][]string{}
	for i, name := range a.groups {
		p := a.partition(i, 0)
		byPartition[p] = append(byPartition[p], name)
	}
	for _, p := range slices.Sorted(maps.Keys(byPartition)) {
		c := &contents{digest: stored.NewDigest(byPartition[p], p, a.counts[0])}
		var err error
		c.Log, err = stored.Read(ctx, client, p, c.digest.Add)
		if err != nil {
			return err
		}
		a.logs = append(a.logs, c)
		a.remarkContents(c)
	}
	return nil
}

// remarkContents adds warnings about anomalies in a partition of
// __consumer_offsets.
func (a *findings) remarkContents(c *contents) {
	d := c.digest
	for _, what := range slices.Sorted(maps.Keys(d.Unknown)) {
		a.remark("partition %d: skipped %s: %s; written by a newer Kafka version", c.Partition,
			words.Count(d.Unknown[what], "record"), what)
	}
	if d.Malformed > 0 {
		a.remark("partition %d: skipped %s that cannot be decoded", c.Partition, words.Count(d.Malformed, "record"))
	}
	if d.Misplaced > 0 {
		a.remark("partition %d holds %s of groups that map to other partitions (of %d): %s; the partition count was "+
			"changed, so these groups cannot find their earlier commits",
			c.Partition, words.Count(d.Misplaced, "record"), a.counts[0], quoted(d.MisplacedNames()))
	}
	if d.Dropped > 0 {
		a.remark("partition %d: too many records; %s of these groups not shown", c.Partition,
			words.Count(d.Dropped, "record"))
	}
}

// maxNamed limits the number of group names listed in a warning.
const maxNamed = 5

// quoted formats the first few group names.
func quoted(names []string) string {
	list := make([]string, len(names))
	for i, name := range names {
		list[i] = fmt.Sprintf("%q", name)
	}
	return words.List(list, maxNamed)
}

func (a *findings) remark(format string, args ...any) {
	a.remarks = append(a.remarks, fmt.Sprintf(format, args...))
}

// partition returns the partition that would store group i if
// __consumer_offsets had a.counts[count] partitions.
func (a *findings) partition(i, count int) int32 {
	return grouplog.Partition(a.groups[i], a.counts[count])
}

// movers lists the groups that would map to another partition if
// __consumer_offsets had a.counts[count] partitions.
func (a *findings) movers(count int) (names []string) {
	for i, name := range a.groups {
		if a.partition(i, count) != a.partition(i, 0) {
			names = append(names, name)
		}
	}
	return names
}

// contents returns the records read from group i's partition, or nil if the
// partition was not read.
func (a *findings) contents(i int) *contents {
	p := a.partition(i, 0)
	for _, c := range a.logs {
		if c.Partition == p {
			return c
		}
	}
	return nil
}

// contradiction returns an error if a group's reported coordinator does not
// lead the group's partition.
func (a *findings) contradiction() error {
	var errs []error
	for i := range a.cluster.Groups {
		if agrees, known := a.cluster.Agrees(i); known && !agrees {
			g := &a.cluster.Groups[i]
			errs = append(errs, fmt.Errorf("broker %d is reported as the coordinator of group %q, but broker %d "+
				"leads its partition %d",
				g.Broker.ID, g.Group, a.cluster.Of(g.Group).Leader.ID, a.partition(i, 0)))
		}
	}
	if len(errs) == 0 {
		return nil
	}
	return cmdutil.Assertion("%v\nleadership may be moving, so try again; if the mismatch persists, the partition "+
		"count was changed and the brokers have not been restarted since", errors.Join(errs...))
}
