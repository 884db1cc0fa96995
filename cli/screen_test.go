package cli

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestDefaultOutputFitsOneScreen(t *testing.T) {
	const screen = 45
	legend := regexp.MustCompile(`(?m)^[A-Z][A-Z %-]+: `)

	w := newWorkspace(t)
	for _, command := range []string{
		"simulate --topics orders=12 --members 3 --join 1 -s range-even,roundrobin,sticky",
		"simulate --topics orders=24,pay=24 --members 12 --pods 3 --deploy * -s sticky,range-even,roundrobin",
		"replay ../internal/format/trace/testdata/rebalances.jsonl -s sticky,range-even",
		"simulate --topics orders=200,payments=50 --members 30 --join 2 --leave member-1",
		"simulate --brokers embedded --group audit --join 1",
		"simulate --import DIR/known.txt",
		"bench --import DIR/known.txt --seeds 1",
		"bench --seeds 1 -w active,herd,growth -s sticky,rules:../examples/rules/active.yaml",
		"bench -w herd,growth,flapper --seeds 1",
	} {
		stdout, _ := w.run(0, command)
		if lines := strings.Count(stdout, "\n"); lines > screen || legend.MatchString(stdout) {
			t.Errorf("%s: got %d lines:\n%s\nwant at most %d, and no legend", command, lines, stdout, screen)
		}
	}
}

// The JSON field helps is the table's HELPS, whatever the weights are.
func TestHelpsIsTheSameInEveryOutput(t *testing.T) {
	w := newWorkspace(t)
	for seed := range uint64(20) {
		random := rand.New(rand.NewPCG(seed, 1))
		var table strings.Builder
		table.WriteString("GROUP TOPIC PARTITION CURRENT-OFFSET LOG-END-OFFSET LAG CONSUMER-ID HOST CLIENT-ID\n")
		for p := range 4 + random.IntN(9) {
			fmt.Fprintf(&table, "g t %d 0 %d %[2]d a-1 /127.0.0.1 a\n", p, 1+random.IntN(100)*random.IntN(100))
		}
		w.write("lags.txt", table.String())
		flags := []string{"-s sticky", "-s rules:DIR/lag.yaml", "-s sticky --weights lag"}[seed%3]
		command := "simulate --import DIR/lags.txt --what-if members=1..8 " + flags

		stdout, _ := w.run(0, command)
		var want []bool
		for _, row := range regexp.MustCompile(`(?m)^ +\d+ .*$`).FindAllString(stdout, -1) {
			want = append(want, strings.Contains(row, "yes"))
		}

		var doc struct {
			Results []struct {
				WhatIf []struct{ Helps bool } `json:"what_if"`
			}
		}
		stdout, _ = w.run(0, command+" -o json")
		if err := json.Unmarshal([]byte(stdout), &doc); err != nil {
			t.Fatal(err)
		}
		var got []bool
		for _, size := range doc.Results[0].WhatIf {
			got = append(got, size.Helps)
		}
		if !slices.Equal(got, want) {
			t.Errorf("seed %d, %s: got %v, want the table's %v", seed, flags, got, want)
		}
	}
}
