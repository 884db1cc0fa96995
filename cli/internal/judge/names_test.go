package judge

import (
	"slices"
	"testing"

	_ "github.com/assignkit/assignkit/strategies/standard"
	"github.com/assignkit/assignkit/strategy"
)

// otherAims lists the strategies that do not balance partition counts.
var otherAims = []string{"load"}

func TestEveryStrategyIsClassified(t *testing.T) {
	for _, name := range strategy.Names() {
		if d, _ := strategy.Lookup(name); d.Argument != "" {
			continue // the user chooses its protocol name
		}
		a, err := strategy.Parse(name)
		if err != nil {
			t.Fatalf("Parse = %v, want no error", err)
		}
		want := !slices.Contains(otherAims, name)
		if got := ByCounts(a.Name()); got != want {
			t.Errorf("ByCounts(%q) = %t, want %t: list it in cli/internal/judge/names.go if it balances "+
				"partition counts, and otherwise in otherAims", a.Name(), got, want)
		}
	}
}
