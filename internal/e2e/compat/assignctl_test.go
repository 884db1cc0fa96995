//go:build kafka && compat

package compat

import (
	"bytes"
	"encoding/json"
	"strings"

	"github.com/assignkit/assignkit/cli"
	_ "github.com/assignkit/assignkit/strategies/standard"
)

// assignctl runs a command that must succeed, and returns its JSON output. It
// also decodes the output into result, unless result is nil.
func (t *probe) assignctl(line string, result any) string {
	t.Helper()
	var out bytes.Buffer
	args := append(strings.Fields(line), "--brokers", strings.Join(t.brokers, ","), "-o", "json")
	if code := cli.Main(t.Context(), args, cli.Streams{In: strings.NewReader(""), Out: &out, Err: t.Output()}); code != 0 {
		t.Fatalf("assignctl %s: exit code %d\n%s", line, code, &out)
	}
	if result != nil {
		t.must(json.Unmarshal(out.Bytes(), result))
	}
	return out.String()
}

// idleGroup creates a stable group of two static members, which commit offset 4
// on every partition and then stop. It returns the group's generation.
func (t *probe) idleGroup() int32 {
	a, b := t.pair(t.instance("a"), t.instance("b"))
	t.must(a.Close())
	t.must(b.Close())
	return a.generation.Load()
}

func groupCommands(t *probe) {
	t.idleGroup()
	t.write()
	var group struct {
		Type, State, Strategy string
		Lag                   int
		Members               []struct {
			Instance        string
			Partitions, Lag int
		}
	}
	t.assignctl("group describe --assert-owned "+t.name, &group)
	t.equal("group describe", group, "{classic Stable cooperative-sticky 8 [{a 2 4} {b 2 4}]}")

	var list struct {
		Groups []struct{ Group, State string }
	}
	t.assignctl("group list", &list)
	states := map[string]string{}
	for _, g := range list.Groups {
		states[g.Group] = g.State
	}
	t.equal("state in group list", states[t.name], "Stable")

	t.assignctl("group remove-member --yes --instance a,b --group "+t.name, nil)
	t.assignctl("group describe "+t.name, &group)
	t.equal("state after remove-member", group.State, "Empty")
}

// logSummary counts the records of __consumer_offsets that a command could not decode.
type logSummary struct {
	Unknown   map[string]int
	Malformed int
}

func coordinatorCommand(t *probe) {
	generation := t.idleGroup()
	var got struct {
		Groups []struct {
			Cluster struct{ Agrees, Listed bool }
			Stored  struct {
				State   struct{ Generation int32 }
				Offsets []struct{ Offset int64 }
			}
		}
		Logs []logSummary
	}
	if out := t.assignctl("coordinator --records --group "+t.name, &got); len(got.Groups) != 1 {
		t.Fatalf("want one group:\n%s", out)
	}
	g := got.Groups[0]
	t.equal("the broker agrees and lists the group", g.Cluster, "{true true}")
	t.equal("stored generation", g.Stored.State.Generation, generation)
	t.equal("stored offsets", g.Stored.Offsets, "[{4} {4} {4} {4}]")
	t.equal("undecoded records", got.Logs, []logSummary{{}})
}

func historyCommand(t *probe) {
	generation := t.idleGroup()
	var got struct {
		Summary     struct{ Missing, Voluntary int }
		Generations []struct{ Generation, Count int32 }
		Log         logSummary
	}
	t.assignctl("history --group "+t.name, &got)
	members := map[int32]int32{} // newer brokers also store a generation 0, of the empty group
	for _, g := range got.Generations {
		members[g.Generation] = g.Count
	}
	t.equal("members of the first and the last generation", []int32{members[1], members[generation]}, "[1 2]")
	t.equal("generations missing", got.Summary.Missing, 0)
	t.equal("partitions that moved", got.Summary.Voluntary, partitions/2)
	t.equal("undecoded records", got.Log, logSummary{})
}
