//go:build python

package python_test

import (
	"fmt"
	"log/slog"
	"slices"
	"testing"

	"github.com/assignkit/assignkit/plugin"
	"github.com/assignkit/assignkit/strategy"
)

const constrained = `
import os
from assignkit_plugin import Constraints, serve

class Crashes:
    name = "crashes"
    balances_partitions = True

    def inputs(self):
        return ["member.labels.tier"]

    def constraints(self, group):
        return Constraints(
            eligible=lambda member, topic, partition: member.id != "m000",
            together=lambda topic, partition: partition,
            limit=lambda member: 2 if member.id == "m001" else None,
        )

    def assign(self, group):
        os._exit(4)

serve(Crashes())
`

func TestFallbackKeepsPythonConstraints(t *testing.T) {
	assignor, _ := open(t, plugin.Config{}, constrained)
	table, _ := strategy.Tabulate(groupOf(3, 2, 4))

	b, err := assignor.Balance(t.Context(), table)
	if err != nil || b.Of != strategy.BalancesPartitions {
		t.Errorf("Balance = %v, %v, want a balance of partitions", b, err)
	}
	if want := []string{"member.labels.tier"}; !slices.Equal(assignor.Inputs(), want) {
		t.Errorf("Inputs = %q, want %q", assignor.Inputs(), want)
	}

	// The plugin crashes in Assign, so the fallback decides.
	f := strategy.Fallback(assignor)
	f.Logger, f.Timeout = slog.New(slog.DiscardHandler), patience
	got, err := f.Assign(t.Context(), table.Group)

	owners := table.Owners(&got)
	counts := fmt.Sprint(got.Count("m000"), got.Count("m001"), got.Count("m002"))
	if err != nil || counts != "0 2 6" {
		t.Errorf("Assign = %v, %v, want the counts 0 2 6", got.Members, err)
	}
	if !slices.Equal(owners[:4], owners[4:]) {
		t.Errorf("owners = %v, want the same for both topics", owners)
	}
}

const sparing = `
from assignkit_plugin import Chooser, serve

class Spares(Chooser):
    name = "cooperative-spares"

    def choose(self, c):
        return c.members[0] if c.partition == 0 else None

    def assign(self, group):
        answer = super().assign(group)
        answer.intended = {"tenant000.topic": [0, 1], "elsewhere": [7]}
        return answer

serve(Spares())
`

func TestPythonMarksOnlyUnreadPartitionsAsIntended(t *testing.T) {
	assignor, _ := open(t, plugin.Config{}, sparing)
	group := groupOf(2, 1, 3)
	group.Members[1].Generation = 1
	group.Members[1].Owned = []strategy.TopicPartitions{{Topic: "tenant000.topic", Partitions: []int32{0}}}

	got, err := assignor.Assign(t.Context(), group)

	want := []strategy.Unassigned{
		{Topic: "tenant000.topic", Partition: 0, Reason: strategy.ReasonWithheld, For: "m000"},
		{Topic: "tenant000.topic", Partition: 1, Reason: strategy.ReasonIneligible, Intended: true},
		{Topic: "tenant000.topic", Partition: 2, Reason: strategy.ReasonIneligible},
	}
	if err != nil || !slices.Equal(got.Unassigned, want) {
		t.Errorf("Assign leaves %+v, %v, want %+v", got.Unassigned, err, want)
	}
}
