// This is assignctl with the strategy recipe:NAME. The benchmark compiles it
// with the files of "assignctl plugin init", which define newAssignor.
package main

import (
	"context"
	"fmt"
	"os"

	"github.com/assignkit/assignkit/cli"
	"github.com/assignkit/assignkit/examples/assignors"
	"github.com/assignkit/assignkit/strategies/load"
	_ "github.com/assignkit/assignkit/strategies/standard"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

func main() {
	tiers := &assignors.Tiers{}
	tiers.Set(map[string]string{"payments": "gold", "ledger": "silver"})
	recipes := map[string]strategy.Assignor{
		"ByCPU":             assignors.ByCPU{Inner: sticky.Assignor{}, CPUs: 4},
		"Even":              assignors.Even,
		"GoldOnly":          strategy.Cooperative(sticky.Assignor{Within: assignors.GoldOnly}),
		"GoldOnly-load":     strategy.Cooperative(load.Assignor{Within: assignors.GoldOnly}),
		"GoldOnly-function": strategy.ChooseWithin("gold", assignors.GoldOnly, choose),
		"Isolate":           assignors.Isolate,
		"Active":            assignors.Active,
		"Pinned":            assignors.Pinned,
		"Ring":              assignors.Ring{},
		"Tiers":             sticky.Assignor{Within: tiers},
		"WholeTopics":       assignors.WholeTopics{},
		"scaffold":          newAssignor(),
		"modulo": strategy.Choose("modulo", func(c strategy.Choice) *strategy.Member {
			return c.Members[int(c.Partition)%len(c.Members)]
		}),
	}

	strategy.Register("recipe", strategy.Definition{
		Summary: "a recipe of the manual", Argument: "NAME",
		New: func(s strategy.Spec) (strategy.Assignor, error) {
			if recipes[s.Argument] == nil {
				return nil, fmt.Errorf("add %s to internal/measure/bounds/testdata/recipes.go", s.Argument)
			}
			return recipes[s.Argument], nil
		},
	})
	os.Exit(cli.Main(context.Background(), os.Args[1:], cli.OS()))
}
