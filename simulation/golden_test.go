package simulation

import (
	"bytes"
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/internal/testkit/golden"
	"github.com/assignkit/assignkit/strategy"
)

// TestScenarios runs each scenario in testdata with its listed strategies, and
// compares the output with the scenario's golden file.
func TestScenarios(t *testing.T) {
	files, err := filepath.Glob("testdata/*.yaml")
	if err != nil || len(files) == 0 {
		t.Fatalf("Glob = %q, %v, want some scenarios", files, err)
	}

	for _, file := range files {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".yaml"), func(t *testing.T) {
			text, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			scenario := mustRead(t, string(text))

			var out bytes.Buffer
			for _, spec := range scenario.Strategies {
				result, err := Run(t.Context(), scenario, spec, testStrategies[spec])
				if err != nil {
					fmt.Fprintf(&out, "%s: %v\n", spec, err)
					continue
				}
				fmt.Fprintf(&out, "== %s\n", result.Strategy)
				for i := range result.Steps {
					printStep(&out, &result.Steps[i])
				}
			}

			golden.Check(t, strings.TrimSuffix(file, ".yaml")+".golden", out.Bytes())
		})
	}
}

// printStep writes a step's assignment, moves and metrics.
func printStep(out *bytes.Buffer, step *Step) {
	fmt.Fprintf(out, "-- %s: generation %d, %d rounds", step.Event, step.Group.Generation, step.Rounds)
	if step.WithheldFirst > 0 {
		fmt.Fprintf(out, ", %d withheld first", step.WithheldFirst)
	}
	out.WriteString("\n")

	for _, member := range step.Group.Members {
		fmt.Fprintf(out, "   %-12s %s\n", member.ID, formatPartitions(step.Assignment.Members[member.ID]))
	}
	for _, u := range step.Assignment.Unassigned {
		fmt.Fprintf(out, "   %s-%d unassigned: %s\n", u.Topic, u.Partition, u.Reason)
	}

	for _, move := range step.Moved {
		to := cmp.Or(move.To, "nobody")
		fmt.Fprintf(out, "   %s-%d: %s -> %s, %s\n", move.Topic, move.Partition, move.From, to, move.Kind)
	}

	m := step.Metrics
	fmt.Fprintf(out, "   loads %v..%v, regret %v, ", m.Min, m.Max, m.Regret)
	fmt.Fprintf(out, "voluntary %d (least %d), forced %d, ", m.Voluntary, m.VoluntaryMinimum, m.Forced)
	fmt.Fprintf(out, "placed %d, unassigned %d of %d\n", m.Placed, m.Unassigned, m.Partitions)
}

// formatPartitions returns text such as "a:0,1 b:2", or "-" for an empty list.
func formatPartitions(list []strategy.TopicPartitions) string {
	var topics []string
	for _, entry := range list {
		numbers := strings.Trim(fmt.Sprint(entry.Partitions), "[]")
		topics = append(topics, entry.Topic+":"+strings.ReplaceAll(numbers, " ", ","))
	}
	return cmp.Or(strings.Join(topics, " "), "-")
}
