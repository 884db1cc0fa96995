package membership

import (
	"fmt"
	"strings"

	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

// Describe renders the member on one line, for logs, scripts and failures.
func (m *Machine) Describe() string { return m.describe(m.next.at) }

// describe formats the member's state. Its argument is the time at which the
// member revokes its outgoing partitions.
func (m *member) describe(until Time) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%v", m.state)
	if m.memberID != "" {
		fmt.Fprintf(&b, " member=%s", m.memberID)
	}
	if m.generation != strategy.NoGeneration {
		fmt.Fprintf(&b, " generation=%d", m.generation)
	}

	fmt.Fprintf(&b, " works on %s", DescribePartitions(m.started))
	if len(m.retained) > 0 {
		fmt.Fprintf(&b, "; until %d ms on %s", until.Milliseconds(), DescribePartitions(m.retained))
	}
	if m.callbacks.running != nil {
		fmt.Fprintf(&b, "; %v %s runs", m.callbacks.running.Kind, DescribePartitions(m.callbacks.running.Partitions))
	}
	if n := len(m.commits.pending); n > 0 {
		fmt.Fprintf(&b, "; %d commits wait", n)
	}
	return b.String()
}

// DescribePartitions renders sorted partitions for logs and test failures. Runs
// of consecutive numbers become ranges, as in "t[0-3 7] u[1]".
func DescribePartitions(list []strategy.TopicPartition) string {
	if len(list) == 0 {
		return "nothing"
	}

	var b strings.Builder
	for i := 0; i < len(list); {
		if i == 0 || list[i].Topic != list[i-1].Topic {
			if i > 0 {
				b.WriteString("] ")
			}
			b.WriteString(list[i].Topic + "[")
		} else {
			b.WriteByte(' ')
		}

		k := i
		for k+1 < len(list) && list[k+1].Topic == list[k].Topic && list[k+1].Partition == list[k].Partition+1 {
			k++
		}
		fmt.Fprint(&b, list[i].Partition)
		if k > i {
			fmt.Fprintf(&b, "-%d", list[k].Partition)
		}
		i = k + 1
	}
	b.WriteByte(']')
	return b.String()
}

// DescribeOutput renders an output's main actions, one per line, in the order
// in which the event loop applies them. Traces of simulations and failing tests
// show these lines.
func DescribeOutput(out *Output) []string {
	var lines []string
	add := func(format string, args ...any) { lines = append(lines, fmt.Sprintf(format, args...)) }

	for _, l := range out.Close {
		add("close %v", l)
	}
	if len(out.Stop) > 0 {
		add("stop %s", DescribePartitions(out.Stop))
	}
	if out.Cancel != 0 {
		add("cancel callback %d", out.Cancel)
	}
	for _, a := range out.Answers {
		add("commit %d: %v", a.ID, a.Codes)
	}

	if a := out.Assigned; a != nil {
		add("assigned generation=%d %s", a.Generation, DescribePartitions(a.Partitions))
	}
	if c := out.Callback; c != nil {
		gone := ""
		if len(c.Gone) > 0 {
			gone = ", gone " + DescribePartitions(c.Gone)
		}
		add("callback %v %s%s", c.Kind, DescribePartitions(c.Partitions), gone)
	}
	if out.Coming != nil {
		add("coming %s", DescribePartitions(*out.Coming))
	}
	if out.Prepare != nil {
		add("prepare %s", DescribePartitions(*out.Prepare))
	}
	if len(out.Start) > 0 {
		add("start %s", DescribePartitions(out.Start))
	}

	if c := out.Compute; c != nil {
		add("compute generation=%d protocol=%s members=%d", c.Generation, c.Protocol, len(c.Members))
	}
	for _, r := range out.Requests {
		add("send %s", wire.Describe(r.Body))
	}
	if out.RefreshPattern {
		add("look")
	}
	if out.RefreshUserData {
		add("user data")
	}

	if out.Refused != nil {
		add("refused: %v", out.Refused)
	}
	if out.Ended != nil {
		add("ended: %v", out.Ended.Err)
	}
	return lines
}
