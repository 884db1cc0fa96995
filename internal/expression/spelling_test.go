package expression_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/strategies/rules"
	"github.com/assignkit/assignkit/strategy"
)

func TestSuggestedSpellingMeansWhatWasMeant(t *testing.T) {
	const unit = `(partition.number < 2) ? "unit" : partition.topic + "/" + string(partition.number)`
	for _, c := range []struct {
		rule     string // with %s for the misleading part
		wrong    string
		spelling string
		want     string // see outcome
	}{
		{
			rule:  `eligible: %s`,
			wrong: `! (partition.number < 2)`, spelling: `not (partition.number < 2)`, want: "--++++",
		},
		{
			rule:  `eligible: %s`,
			wrong: `! partition.number == 1`, spelling: `not (partition.number == 1)`, want: "+-++++",
		},
		{rule: `eligible: partition.number > 1 %s partition.number < 4`, wrong: `;`, spelling: `&&`, want: "--++--"},
		{
			rule:  `together: let a = partition.number; let b = 2; %s`,
			wrong: `a // b`, spelling: `int(a / b)`, want: "002244",
		},
		{
			rule:  "eligible: partition.number > 1 %s\n  && partition.number < 4",
			wrong: `// ...`, spelling: `/* ... */`, want: "--++--",
		},
		{rule: `together: %s`, wrong: `partition.number / 3`, spelling: `int(partition.number / 3)`, want: "000333"},
		{rule: `eligible: let x = partition.number; %s`, wrong: `x in [2-4]`, spelling: `x in 2..4`, want: "--+++-"},
		{
			rule:  `together: let n = partition.number; min(n, %s)`,
			wrong: `n ^ 1`, spelling: `n + 1 - n % 2 * 2`, want: "002244",
		},
		{rule: "together: |\n  %s", wrong: `partition.number < 2`, spelling: unit, want: "002345"},
		{rule: `together: %s`, wrong: `false`, spelling: `partition.number`, want: "012345"},
		{
			rule:  `eligible: 'let pins = {t: {1: true, 4: true}}; pins.t[%s] ?? false'`,
			wrong: `partition.number`, spelling: `string(partition.number)`, want: "-+--+-",
		},
		{rule: `together: %s`, wrong: `6`, spelling: `true`, want: "000000"},
		{
			rule:  `eligible: let x = partition.number * 0.5; %s`,
			wrong: `x in 1..2`, spelling: `x >= 1 && x <= 2`, want: "--+++-",
		},
		{
			rule:  `eligible: let x = string(4 * partition.number) + "Gi"; %s >= 16`,
			wrong: `x >= "16Gi" && 16`, spelling: `float(trimSuffix(x, "Gi"))`, want: "----++",
		},
		{
			rule:  `eligible: let x = string(40 * partition.number) + "s"; %s <= 50`,
			wrong: `x <= "50s" && 50`, spelling: `float(trimSuffix(x, "s"))`, want: "++----",
		},
		{
			rule:  `eligible: let x = "v1." + string(8 + partition.number); %s >= 10`,
			wrong: `x >= "v1.10" && 10`, spelling: `int(split(trimPrefix(x, "v"), ".")[1])`, want: "--++++",
		},
	} {
		wrong := fmt.Sprintf(c.rule, c.wrong)
		if got, err := outcome(t, wrong); err == nil || !strings.Contains(err.Error(), c.spelling) {
			t.Errorf("%s gives %q, %v, want an error that suggests %s", wrong, got, err, c.spelling)
		}

		mended := fmt.Sprintf(c.rule, c.spelling)
		if got, err := outcome(t, mended); got != c.want || err != nil {
			t.Errorf("%s gives %q, %v, want %q", mended, got, err, c.want)
		}
	}
}

// outcome applies a rule to six partitions. For each, it returns the first
// partition of its unit, or else whether the member gets it.
func outcome(t *testing.T, rule string) (string, error) {
	assignor, err := rules.Parse("rules.yaml", []byte("name: r\n"+rule+"\n"))
	if err != nil {
		return "", err
	}
	group := &strategy.Group{
		Topics:  []strategy.Topic{{Name: "a", Partitions: 6}},
		Members: []strategy.Member{{ID: "m", Topics: []string{"a"}}},
	}
	answer, err := assignor.Assign(t.Context(), group)
	if err != nil {
		return "", err
	}
	table, err := strategy.Tabulate(group)
	if err != nil {
		return "", err
	}

	var marks strings.Builder
	var units []string
	for partition, owner := range table.Owners(&answer) {
		unit := assignor.Unit(group, &group.Topics[0], int32(partition))
		units = append(units, unit)
		switch {
		case unit != "":
			fmt.Fprint(&marks, slices.Index(units, unit))
		case owner >= 0:
			marks.WriteString("+")
		default:
			marks.WriteString("-")
		}
	}
	return marks.String(), nil
}
