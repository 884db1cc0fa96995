package expression_test

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategies/rules"
)

// A label that has passed through lists is nil exactly if it is absent, and
// reads as "" everywhere else.
func TestLabelInListIsNilOnlyIfAbsent(t *testing.T) {
	sources := map[string][]string{
		"assert": {
			`map(members, .labels.KEY)`, `map(members, .labels?.KEY)`, `[members[0].labels.KEY]`,
			`map(["KEY"], members[0].labels[#])`,
		},
		"eligible": {`[member.labels.KEY]`, `map(["KEY"], member.labels[#])`},
	}
	passages := []string{
		`map(LIST, #)`, `filter(LIST, len(#) < 9)`, `filter(LIST, # == nil || len(#) < 9)`, `LIST[0:1]`,
		`(true ? LIST : ["z"])`, `map(LIST, true ? # : "z")`, `sortBy(LIST, #)`,
	}
	tests := []string{
		`all(LIST, (# == nil) == ABSENT)`, `(nil in LIST) == ABSENT`, `any(LIST, # != nil) != ABSENT`,
		`all(LIST, ((# ?? "none") == "none") == ABSENT)`, `all(LIST, let x = #; (x == nil) == ABSENT && x == TEXT)`,
		`all(LIST, (# == nil) == ABSENT && any([1], # == 1) && len(#) == len(TEXT))`, `all(LIST, # == TEXT)`,
	}

	rapid.Check(t, func(t *rapid.T) {
		field := rapid.SampledFrom([]string{"assert", "eligible"}).Draw(t, "field")
		list := rapid.SampledFrom(sources[field]).Draw(t, "source")
		var lets strings.Builder
		for i, passage := range rapid.SliceOfN(rapid.SampledFrom(passages), 0, 3).Draw(t, "passages") {
			if rapid.Bool().Draw(t, "let") {
				fmt.Fprintf(&lets, "let l%d = %s; ", i, list)
				list = fmt.Sprintf("l%d", i)
			}
			list = strings.ReplaceAll(passage, "LIST", list)
		}
		test := lets.String() + strings.ReplaceAll(rapid.SampledFrom(tests).Draw(t, "test"), "LIST", list)

		for key, text := range map[string]string{"empty": `""`, "none": `""`, "memory": `"8Gi"`} {
			absent := strconv.FormatBool(key == "none")
			source := strings.NewReplacer("KEY", key, "TEXT", text, "ABSENT", absent).Replace(test)
			if got, err := holds(field, source); !got || err != nil {
				t.Fatalf("%s: %s = %t, %v, want true", field, source, got, err)
			}
		}
	})
}

// holds evaluates a rule or an assertion for one member.
func holds(field, source string) (bool, error) {
	const group = "topics: {a: 1}\nmembers: [{id: m, labels: {memory: 8Gi, empty: ''}}]\n"
	scenario, err := simulation.Read("scenario.yaml", strings.NewReader(group))
	if err != nil {
		return false, err
	}

	config := rules.Config{Name: "r"}
	if field == "eligible" {
		config.Eligible = source
		source = "unassigned == 0"
	}
	assignor, err := rules.New(config)
	if err != nil {
		return false, err
	}
	assertion, err := simulation.ParseAssertion(source)
	if err != nil {
		return false, err
	}

	result, err := simulation.Run(context.Background(), scenario, "rules", assignor)
	if err != nil {
		return false, err
	}
	failures, _, err := simulation.Assert(context.Background(), result, []*simulation.Assertion{assertion})
	if len(failures) > 0 && !failures[0].Vacuous {
		return false, errors.New(failures[0].String())
	}
	return true, err
}
